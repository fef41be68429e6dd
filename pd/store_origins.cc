#include "pd/store_origins.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <string>

#include "api/pd/labels.h"

namespace orrery {
namespace {

using OriginKind = StoreOrigin::Kind;

bool HasShardLabel(const std::map<std::string, std::string>& labels) {
  const auto shard = labels.find(kShardLabel);
  return shard != labels.end() && shard->second != "0";
}

/// Release 0.4.0 gave joining stores ids from PD's pool. An operator may have chosen such a number too, which shows
/// only if the store founded the cluster.
StoreOrigin OriginOf(const PdState& state, const StoreRecord& store) {
  const StoreId id = store.life.store;
  const auto recorded = state.processes().find(id);
  if (recorded != state.processes().end() && recorded->second.origin.kind != OriginKind::kUnknown) {
    return recorded->second.origin;
  }
  if (HasShardLabel(store.labels)) return {.kind = OriginKind::kShard};
  const uint64_t pooled = id.value() > kJoinedIdsAbove + kFirstFreeId ? id.value() - kJoinedIdsAbove : id.value();
  const bool has_founded = std::ranges::any_of(state.cluster().founding,
                                               [id](const Region& region) { return region.MemberOn(id) != nullptr; });
  const bool is_issued = id.value() >= kFirstFreeId && pooled < state.ids_below() && !has_founded;
  return {.kind = is_issued ? OriginKind::kJoined : OriginKind::kUnknown};
}

std::string DescribeOrigin(StoreOrigin origin) {
  if (origin.kind == OriginKind::kJoined) return "a store that has joined";
  if (origin.kind != OriginKind::kShard) return "a store of the cluster file";
  return origin.shard_of.valid() ? "a shard of store " + ToString(origin.shard_of) : "a shard";
}

bool MayTakeOver(StoreOrigin owner, StoreOrigin newcomer, bool has_same_address) {
  if (owner.kind == OriginKind::kShard && newcomer.kind == OriginKind::kShard) {
    return !owner.shard_of.valid() || !newcomer.shard_of.valid() || owner.shard_of == newcomer.shard_of;
  }
  // `orrery host` creates the directories of shards by itself, so nobody has vouched that the old one is lost.
  if (newcomer.kind == OriginKind::kShard) return false;
  if (has_same_address || owner.kind == newcomer.kind) return true;
  return owner.kind != OriginKind::kShard &&
         (owner.kind == OriginKind::kUnknown || newcomer.kind == OriginKind::kUnknown);
}

}  // namespace

Status CheckOrigin(const PdState& state, const Registration& store, StoreOrigin origin) {
  const auto known = state.stores().find(store.life.store);
  if (known == state.stores().end() || known->second.life == store.life) return Status::Ok();
  if (origin.kind == OriginKind::kUnknown && HasShardLabel(store.labels)) origin.kind = OriginKind::kShard;
  const StoreOrigin owner = OriginOf(state, known->second);
  if (MayTakeOver(owner, origin, known->second.address == store.address)) return Status::Ok();
  const uint64_t id = store.life.store.value();
  const std::string remedy =
      origin.kind == OriginKind::kShard
          ? "give this shard an unused id in shard_ids, and delete its new folder and that folder's .created file"
          : fmt::format(
                "empty this directory and give it an unused id, or replace that store with --join --id {} --new", id);
  return {StatusCode::kConflict,
          fmt::format("the id {} belongs to {}, at {}, and this is {}: {}", id, DescribeOrigin(owner),
                      known->second.address, DescribeOrigin(origin), remedy)};
}

std::optional<ProcessRecord> RecordOrigin(const PdState& state, StoreLife life, StoreOrigin origin) {
  if (!Has(state.version(), Feature::kStoreOrigins) || origin.kind == OriginKind::kUnknown) return std::nullopt;
  const auto known = state.processes().find(life.store);
  ProcessRecord record =
      known == state.processes().end() ? ProcessRecord{.life = {.store = life.store}} : known->second;
  if (record.origin == origin) return std::nullopt;
  record.origin = origin;
  return record;
}

}  // namespace orrery
