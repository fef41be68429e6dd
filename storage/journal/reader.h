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

/// Checks the journal of an engine that is not open, and yields what its tables may lack. It changes no file, and holds
/// one segment in memory at most. Its functions block.
class Reader {
 public:
  /// Reads all of the journal in the engine's `folder`. Null if the engine has none. kCorruption, naming the file, if
  /// anything is damaged or missing that was synced before the last group, or that the checkpoint relies on;
  /// kVersionMismatch; the errors of Disk. `disk` outlives the result.
  static Result<std::unique_ptr<Reader>> Open(Disk& disk, const std::string& folder);

  /// The next changes; empty at the end. Applied in order, to tables that hold any part of them already, they give the
  /// state as of the last intact group. Errors as of Open.
  Result<WriteBatch> Next();

  /// The first group is a copy of the last one found, which a failed sync may have left in the page cache alone.
  /// Sync it before any change reaches the tables.
  const Resumption& resumption() const { return resumption_; }
  /// Where an incomplete group ends the journal.
  std::optional<Position> torn_at() const { return torn_at_; }

 private:
  /// The keys of an ingested table. Earlier changes of them are in the tables, and must not return on top of it.
  struct Ingested {
    Bytes first;  ///< The family, then the key.
    Bytes last;
    Position at;
    Bytes reach;  ///< The greatest `last` up to here.
  };

  Reader(Disk& disk, const std::string& folder, const Checkpoint& checkpoint);

  Status Scan(uint64_t generation);
  Status NoteGroup(ByteView payload, Position at, uint64_t sequence);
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
  Position end_;  ///< Of the last intact group.
  std::optional<Position> torn_at_;
  std::deque<Extent> unflushed_;
  HeldRows held_;
  std::vector<Ingested> ingested_;  ///< By `first`.
};

}  // namespace orrery::journal
