#pragma once

#include <optional>
#include <string>
#include <vector>

#include "pd/outlook.h"

/// A machine's stores may be numbered as its shards (Location::shard). A region stays on shards of one number, so that
/// each event loop talks to few others and their messages share frames and syncs. Nothing suspends.
namespace orrery {

struct ReplicaMove {
  const RegionMember* leaving;
  const StoreOutlook* to;
};

/// How many pairs of `stores` are different shards.
size_t ShardMismatches(const Outlook& outlook, const std::vector<StoreId>& stores);

/// Whether the voters' shards match at least as well once the replica has moved.
bool KeepsShardsMatching(const Outlook& outlook, const Region& region, const ReplicaMove& move);

/// That move, followed by those that keep the region on matching shards: each other voter then goes to the shard of
/// `to` on its own host. Nothing if one of them cannot now.
std::optional<std::vector<ReplicaMove>> WithMatchingShards(const Outlook& outlook, const RegionReport& report,
                                                           ReplicaMove move);

/// One operator for all `moves`, as Replace makes for one. Requires: there is at least one.
Operator ReplaceAll(const Outlook& outlook, const RegionReport& report, std::vector<ReplicaMove> moves, Purpose purpose,
                    const std::string& why);

}  // namespace orrery
