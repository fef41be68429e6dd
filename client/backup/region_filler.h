#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "client/backup/cluster.h"
#include "client/backup/job.h"
#include "client/backup/manifest.h"
#include "client/backup/restore.h"
#include "runtime/base/bytes.h"
#include "runtime/base/key_span.h"
#include "runtime/base/status.h"

namespace orrery::backup {

/// Streams the bulk of a backup into regions, whose replicas import it as table files
/// (docs/internals/decisions/0032-fills.md). It leaves out whatever cannot be filled, and the caller writes those rows
/// through the Raft logs.
class RegionFiller {
 public:
  /// The filler's dependencies, which must outlive it.
  struct Parts {
    Cluster& cluster;
    const RestoreOptions& options;
    const Fence& fence;
    Pace& pace;
    RestoreReport& report;  ///< It gains the rows of each successful fill.
    uint64_t now_ms = 0;    ///< Rows that have expired by this time are left out.
    /// Turns a row key of the backup into that of the cluster. Returns false if the row is not restored.
    std::function<Result<bool>(Bytes& key)> map_key;
    /// Returns the rows of a segment. Suspends.
    std::function<Result<Bytes>(const Segment&)> read;
  };

  /// `segments` are in the order of the backup, and must outlive the filler. Does not suspend.
  RegionFiller(Parts parts, std::vector<const Segment*> segments);

  /// Returns the keys at which regions must be split so that no filled region has keys outside the job's ranges.
  std::vector<Bytes> OuterBorders() const;
  /// Fills what it can, which is nothing below cluster version 5. It has the errors of Cluster, Pace and Parts::read.
  /// Suspends.
  Status Run();

  bool HasFilledAny() const { return !filled_.empty(); }
  /// Returns whether a fill has dealt with this row key of the cluster.
  bool HasFilled(ByteView key) const { return HasFilled(key, key); }
  /// Returns whether fills have dealt with all rows of the segment at this position.
  bool HasFilledSegment(size_t index) const;

 private:
  /// Keys of one keyspace and one target range. Only the segments at [first, last] have rows in them.
  struct Piece {
    KeySpan keys;
    size_t first = 0;
    size_t last = 0;
  };
  struct Attempt;

  /// Returns the part of `piece` that has `keys`.
  Piece Narrow(const Piece& piece, KeySpan keys) const;
  /// Divides a piece into fills of growing size, so that an interruption loses little. The division depends only on the
  /// backup and the region, so a resumed restore finds each portion either whole or empty.
  void AddPortions(Piece rest, std::vector<Piece>& portions) const;
  bool IsWorthFilling(const Piece& piece) const;
  bool HasFilled(ByteView first, ByteView last) const;
  void NoteFilled(KeySpan keys);
  Status FillPiece(const Piece& piece);
  Status Stream(const Piece& piece, Attempt& attempt);
  Status SendRows(ByteView block, Attempt& attempt);
  Status Send(Attempt& attempt, bool is_last);

  Parts parts_;
  std::vector<const Segment*> segments_;
  std::vector<Bytes> last_keys_;  ///< Each segment's last key in the cluster; empty if that row is not restored.
  std::vector<Piece> pieces_;     ///< They are as long as possible, and may span many regions.
  /// The ends of the filled ranges by their beginnings. No two of them adjoin.
  std::map<Bytes, Bytes, std::less<>> filled_;
  bool is_failing_ = false;  ///< The last piece was given up, so the next ones get one attempt each.
};

}  // namespace orrery::backup
