#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/backup/repository.h"
#include "client/feed/change_feed.h"

/// The changes that `orrery backup follow` stores beside the backups. docs/internals/formats.md has the layout, and a
/// golden test freezes it.
namespace orrery::backup {

/// The timestamps from `first` to `last`, both included.
struct TimeSpan {
  Timestamp first;
  Timestamp last;

  friend bool operator==(const TimeSpan&, const TimeSpan&) = default;
};

/// A span of timestamps that cannot be restored, because a range deletion erased its versions before they were read.
struct Gap {
  Timestamp first;
  Timestamp last;
  std::string keyspace = {};  ///< The name of the only keyspace that is affected; empty if any may be.

  friend bool operator==(const Gap&, const Gap&) = default;
};

/// A stored object that describes all commits in (from, to]. A *chain* is a series of intervals that follows a backup
/// without a break. It begins with an empty interval, whose `from` equals `to`.
struct Interval {
  Timestamp from;
  Timestamp to;
  std::string hold;  ///< The name of the hold on garbage collection that protects the interval's chain.
  std::map<uint32_t, std::string> keyspaces;  ///< The keyspace names by number, as they were shortly after `to`.
  Bytes access;
  std::vector<Chunk> chunks;    ///< The chunks with the feed events. The events of each key are in commit order.
  std::vector<Gap> incomplete;  ///< The spans whose versions were erased. They may extend beyond `to`.
  /// The PD leadership id that forms a Moment with `to`; 0 if unknown. If it is not 0, the interval has format 2, which
  /// also stores `changed_keyspaces` and Gap::keyspace.
  uint64_t era = 0;
  std::vector<KeyspaceLife> changed_keyspaces = {};  ///< The keyspaces that were created or deleted after `from`.

  friend bool operator==(const Interval&, const Interval&) = default;
};

/// The name of an interval's object, and what that name says about the interval.
struct IntervalName {
  Timestamp from;
  Timestamp to;
  bool is_incomplete = false;
  std::string object;
};

Bytes EncodeInterval(const Interval& interval);
/// kCorruption if it is malformed; kVersionMismatch if a later release wrote it.
Result<Interval> DecodeInterval(ByteView bytes);

/// Appends the encoded event to `block`, without its fields `start` and `erased_at`.
void AppendFeedEvent(const FeedEvent& event, Bytes& block);
/// Decodes a block of events that AppendFeedEvent has written. kCorruption if it is malformed.
Result<std::vector<FeedEvent>> DecodeFeedEvents(ByteView block);

/// The stored intervals of one cluster, scope and history. They serve every backup with the same three. Objects are
/// named by their content, so writers never replace each other's, and intervals may overlap. Calls block, and return
/// the errors of Repository.
class ChangeLog {
 public:
  /// `repository` must outlive the log.
  ChangeLog(Repository& repository, const std::string& source, const std::vector<KeySpan>& scope, uint64_t history);

  /// Identifies the log. It depends only on the source, scope and history.
  const std::string& id() const { return id_; }

  /// Lists the stored intervals, sorted by `from` and then by `to`.
  Result<std::vector<IntervalName>> List() const;
  /// Reads an interval. Fails with kCorruption, naming the object, if it is missing or damaged.
  Result<Interval> Load(const IntervalName& name) const;
  /// Stores a block of encoded events for the interval that begins at `from`.
  Result<Chunk> WriteChunk(Timestamp from, ByteView events) const;
  /// Stores an interval. Requires: its chunks are already written.
  Result<IntervalName> Save(const Interval& interval) const;
  /// Removes the intervals that end before `oldest`, a whole hour at a time, but keeps the latest one. A zero `oldest`
  /// removes all. Returns how many it removed.
  Result<size_t> RemoveBefore(Timestamp oldest) const;

 private:
  std::string ChunkFolder(Timestamp from) const;

  Repository& repository_;
  std::string id_;
};

}  // namespace orrery::backup
