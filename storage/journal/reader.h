#pragma once

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "storage/journal/format.h"
#include "storage/journal/log_rows.h"
#include "storage/journal/writer.h"
#include "storage/write_batch.h"

namespace orrery::journal {

/// Checks the journal of an engine that is not open, and returns the changes that its tables may lack. It changes no
/// file, and holds at most one segment in memory. Its functions block.
class Reader {
 public:
  /// Reads and checks the whole journal in the engine's `folder`. Returns null if the engine has none. Fails with
  /// kCorruption, naming the file, if data is damaged or missing that was synced before the last group or that the
  /// checkpoint relies on. Other errors: kVersionMismatch and those of Disk. `disk` must outlive the result.
  static Result<std::unique_ptr<Reader>> Open(Disk& disk, const std::string& folder);

  /// Returns the next batch of changes, or an empty batch at the end. Applying them in order gives the state after the
  /// last intact group, even if the tables hold some of them already. Fails like Open.
  Result<WriteBatch> Next();

  /// The state from which a Writer continues this journal. Its first group repeats the last one found, which a failed
  /// sync may have left only in the page cache. Sync that group before any change reaches the tables.
  const Resumption& resumption() const { return resumption_; }
  /// The position of an incomplete group at the end of the journal; nullopt if there is none.
  std::optional<Position> torn_at() const { return torn_at_; }

 private:
  /// The key range of an ingested table. Earlier changes to these keys are already in tables, and must not be replayed
  /// over the ingested rows.
  struct Ingested {
    Bytes first;  ///< The table's first key, prefixed with its column family.
    Bytes last;
    Position at;
    Bytes reach;  ///< The greatest `last` of this element and all earlier ones in `ingested_`.
  };

  Reader(Disk& disk, const std::string& folder, const Checkpoint& checkpoint);

  Status Scan(uint64_t generation);
  Status NoteGroup(ByteView payload, Position at, uint64_t sequence);
  void ListLogRows();
  Status CheckEnd() const;
  Status CheckManifestLength() const;
  Result<WriteBatch> Unpatch(ByteView body);
  Status ReplayGroup(const Extent& group, WriteBatch& out);
  bool IsReplaced(const WriteBatch::Change& change, Position at) const;
  Status Damaged(Position at, const std::string& what) const;

  Disk& disk_;
  const std::string folder_;
  const Checkpoint checkpoint_;
  SegmentFiles files_;
  Resumption resumption_;
  uint64_t next_sequence_;
  Position end_;  ///< The end of the last intact group.
  std::optional<Position> torn_at_;
  std::deque<Extent> unflushed_;
  HeldRows held_;                       ///< Used while the segments are scanned.
  std::deque<HeldRows::Row> log_rows_;  ///< The live log rows that were not returned yet, sorted by position.
  std::vector<Ingested> ingested_;      ///< Sorted by `first`.
};

}  // namespace orrery::journal
