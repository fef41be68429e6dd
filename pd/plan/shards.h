#pragma once

#include <optional>
#include <string>
#include <vector>

#include "pd/plan/outlook.h"

/// A machine's stores may be numbered as its shards (Location::shard). A region stays on shards of one number, so that
/// each event loop talks to few others and their messages share frames and syncs. Nothing suspends.
namespace orrery {

/// A planned move of the replica `leaving` to the store `to`.
struct ReplicaMove {
  const RegionMember* leaving;
  const StoreOutlook* to;
};

/// The number of pairs among `stores` that have different shard numbers.
size_t ShardMismatches(const Outlook& outlook, const std::vector<StoreId>& stores);

/// Whether the voters' shards match at least as well once the replica has moved.
bool KeepsShardsMatching(const Outlook& outlook, const Region& region, const ReplicaMove& move);

/// Returns `move`, followed by the moves that keep the region on matching shards: each other voter goes to the shard of
/// `move.to` on its own host. Returns nullopt if one of them cannot move now.
std::optional<std::vector<ReplicaMove>> WithMatchingShards(const Outlook& outlook, const RegionReport& report,
                                                           ReplicaMove move);

/// Returns one operator that makes all `moves`, as Replace does for a single move. Requires: `moves` is not empty.
Operator ReplaceAll(const Outlook& outlook, const RegionReport& report, std::vector<ReplicaMove> moves, Purpose purpose,
                    const std::string& why);

}  // namespace orrery
