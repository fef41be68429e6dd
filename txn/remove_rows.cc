#include "txn/remove_rows.h"

#include <array>
#include <set>

#include "runtime/base/tunable_size.h"
#include "txn/mvcc/version_key.h"

namespace orrery::txn {
namespace {

constexpr TunableSize kPortionRows("size.txn.removed_rows", 1024);
constexpr size_t kPortionBytes = size_t{256} << 10;

/// Values go last: whoever finds a version or a lock must find its value.
constexpr std::array kOrder = {ColumnFamily::kWrite, ColumnFamily::kLock, ColumnFamily::kData};

struct Portion {
  std::set<Bytes> row_keys;
  std::vector<RowChange> rows;
  size_t bytes = 0;
  Timestamp newest;  ///< Of its versions.

  bool full() const { return kPortionRows.ReachedBy(rows.size()) || bytes >= kPortionBytes; }
};

/// `only`: if not null, other keys are left out. Suspends.
Result<Portion> Gather(const RegionSnapshot& snapshot, ByteView begin, ByteView end, const std::set<Bytes>* only) {
  Portion portion;
  for (const ColumnFamily family : kOrder) {
    const std::unique_ptr<EngineIterator> row = snapshot.Scan(family, begin, end);
    for (row->SeekToFirst(); row->Valid() && !portion.full(); row->Next()) {
      Bytes row_key(row->key());
      if (family != ColumnFamily::kLock) {
        ORRERY_ASSIGN_OR_RETURN(const VersionKeyParts parts, ParseVersionKey(row->key()));
        row_key = parts.row_key;
        portion.newest = std::max(portion.newest, parts.at);
      }
      if (only != nullptr && only->count(row_key) == 0) continue;
      portion.row_keys.insert(std::move(row_key));
      portion.rows.push_back({.family = family, .key = Bytes(row->key()), .value = std::nullopt});
      portion.bytes += row->key().size();
    }
    ORRERY_RETURN_IF_ERROR(row->status());
  }
  return portion;
}

/// Takes its place in time as a one-phase commit does, so a feed that has passed it has seen it. Suspends.
Status EraseForFeeds(Leaders& leaders, Turn& turn, ByteView begin, const Portion& portion, Deadline deadline) {
  ErasedRange erased;
  erased.keys.begin = std::max(begin, ByteView(turn.snapshot().region().begin));
  ORRERY_ASSIGN_OR_RETURN(erased.keys.end, NextRowKey(*portion.row_keys.rbegin()));
  ORRERY_RETURN_IF_ERROR(leaders.TakeTimestamp(deadline).status());
  const Timestamp least = leaders.lock_table().largest_read().Next();
  const LockTable::Hold in_memory =
      leaders.lock_table().Lock({portion.row_keys.begin(), portion.row_keys.end()}, least);
  erased.at = std::max(least, portion.newest);
  return turn.Erase(portion.rows, erased);
}

}  // namespace

Result<bool> RemoveSomeRows(Leaders& leaders, RegionId region, ByteView begin, ByteView end, bool tells_feeds,
                            Deadline deadline) {
  // Which keys there are has to be known before they can be latched, and what they hold may change until then.
  std::set<Bytes> row_keys;
  {
    ORRERY_ASSIGN_OR_RETURN(Turn look, leaders.Begin(region, {}, deadline));
    ORRERY_ASSIGN_OR_RETURN(Portion seen, Gather(look.snapshot(), begin, end, nullptr));
    if (seen.rows.empty()) {
      ORRERY_RETURN_IF_ERROR(look.Apply({}, deadline));
      return true;
    }
    row_keys = std::move(seen.row_keys);
  }
  ORRERY_ASSIGN_OR_RETURN(Turn turn,
                          leaders.Begin(region, std::vector<Bytes>(row_keys.begin(), row_keys.end()), deadline));
  ORRERY_ASSIGN_OR_RETURN(const Portion portion, Gather(turn.snapshot(), begin, end, &row_keys));
  ORRERY_RETURN_IF_ERROR(tells_feeds && !portion.rows.empty() ? EraseForFeeds(leaders, turn, begin, portion, deadline)
                                                              : turn.Apply(portion.rows, deadline));
  return false;
}

Status DropKeyspace(Leaders& leaders, Turn& turn, Keyspace keyspace, Deadline deadline) {
  const Region& region = turn.snapshot().region();
  const Fences* const fences = turn.snapshot().fences();
  Fence change = DeletionFence(keyspace, FencePhase::kDropped);
  if (fences == nullptr || !fences->deleted_keyspaces().contains(keyspace.id)) {
    return {StatusCode::kConflict, ToString(region) + " has not closed " + change.source};
  }
  for (KeySpan& keys : change.ranges) {
    keys.begin = std::max(keys.begin, region.begin);
    if (!region.end.empty()) keys.end = std::min(keys.end, region.end);
  }
  const KeySpan versions = change.ranges.back();
  std::erase_if(change.ranges, [](const KeySpan& keys) { return keys.empty(); });
  if (change.ranges.empty())
    return {StatusCode::kInvalidArgument, ToString(region) + " has no keys of " + change.source};
  // An unfinished restore owns its ranges until it is finished or aborted.
  for (const KeySpan& keys : change.ranges) ORRERY_RETURN_IF_ERROR(fences->CheckOpen(keys.begin, keys.end));
  ORRERY_ASSIGN_OR_RETURN(const bool has_versions, HasRows(turn.snapshot(), versions.begin, versions.end));
  if (!has_versions) return turn.ChangeFence(change);
  // As in EraseForFeeds. The feeds of the keyspace have ended, and those of all keys cover its first one.
  // Only the holder of a key's latch may lock it, and a repeated request may be here at the same time.
  ORRERY_ASSIGN_OR_RETURN(Turn latched, leaders.Begin(region.id, {versions.begin}, deadline));
  if (latched.snapshot().region().epoch.version != region.epoch.version) {
    return {StatusCode::kEpochNotMatch, ToString(region) + " has changed"};
  }
  ORRERY_RETURN_IF_ERROR(leaders.TakeTimestamp(deadline).status());
  change.commit = leaders.lock_table().largest_read().Next();
  const LockTable::Hold in_memory = leaders.lock_table().Lock({versions.begin}, change.commit);
  return latched.ChangeFence(change);
}

Result<bool> HasRows(const RegionSnapshot& snapshot, ByteView begin, ByteView end) {
  for (const ColumnFamily family : kReplicatedFamilies) {
    const std::unique_ptr<EngineIterator> row = snapshot.Scan(family, begin, end);
    row->SeekToFirst();
    ORRERY_RETURN_IF_ERROR(row->status());
    if (row->Valid()) return true;
  }
  return false;
}

}  // namespace orrery::txn
