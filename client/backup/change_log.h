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

/// Moments whose history a range deletion has erased before it was read.
struct Gap {
  Timestamp first;
  Timestamp last;
  std::string keyspace = {};  ///< The name of the only one that is affected. Empty: any may be.

  friend bool operator==(const Gap&, const Gap&) = default;
};

/// All commits in (from, to]. One with from == to is empty, and begins a chain at a backup.
struct Interval {
  Timestamp from;
  Timestamp to;
  std::string hold;                           ///< The GC hold of its chain.
  std::map<uint32_t, std::string> keyspaces;  ///< As in Manifest, shortly after `to`.
  Bytes access;
  std::vector<Chunk> chunks;    ///< Of events. Those of each key are in commit order.
  std::vector<Gap> incomplete;  ///< They may reach beyond `to`.
  /// With `to` it makes a Moment. Only if it is set, the interval has format 2, with the next field and the keyspaces
  /// of gaps.
  uint64_t era = 0;
  std::vector<KeyspaceLife> changed_keyspaces = {};  ///< Those that were created or deleted after `from`.

  friend bool operator==(const Interval&, const Interval&) = default;
};

struct IntervalName {
  Timestamp from;
  Timestamp to;
  bool is_incomplete = false;
  std::string object;
};

Bytes EncodeInterval(const Interval& interval);
/// kCorruption if it is malformed; kVersionMismatch if a later release wrote it.
Result<Interval> DecodeInterval(ByteView bytes);

/// Leaves out `start` and `erased_at`.
void AppendFeedEvent(const FeedEvent& event, Bytes& block);
/// kCorruption if it is malformed.
Result<std::vector<FeedEvent>> DecodeFeedEvents(ByteView block);

/// The intervals of one cluster, scope and history. They serve every backup of the same. Objects are named by their
/// content, so writers never replace each other's, and intervals may overlap. Calls block, and have the errors of
/// Repository.
class ChangeLog {
 public:
  /// `repository` outlives it.
  ChangeLog(Repository& repository, const std::string& source, const std::vector<KeySpan>& scope, uint64_t history);

  /// Equal for the same source, scope and history.
  const std::string& id() const { return id_; }

  /// By `from`, then by `to`.
  Result<std::vector<IntervalName>> List() const;
  /// kCorruption names an object that is missing or damaged.
  Result<Interval> Load(const IntervalName& name) const;
  /// For the interval that begins at `from`.
  Result<Chunk> WriteChunk(Timestamp from, ByteView events) const;
  /// Requires: its chunks are written.
  Result<IntervalName> Save(const Interval& interval) const;
  /// Removes intervals that end before `oldest`, by whole hours, but for the latest; zero: all. Returns how many.
  Result<size_t> RemoveBefore(Timestamp oldest) const;

 private:
  std::string ChunkFolder(Timestamp from) const;

  Repository& repository_;
  std::string id_;
};

}  // namespace orrery::backup
