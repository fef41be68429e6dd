#include "pd/decisions.h"

#include <algorithm>
#include <cctype>
#include <set>

#include "api/keys/keys.h"
#include "raft/region/peer_id.h"
#include "runtime/base/check_range.h"

namespace orrery {
namespace {

constexpr uint32_t kReplicasMax = 9;

PdCommand Decided(const PdState& state, std::vector<PdRecord> records) {
  return PdCommand{.decided_on = state.decided_at(), .records = std::move(records)};
}

std::string Name(StoreId store) {
  return "store " + ToString(store);
}

Status CheckInitialised(const PdState& state) {
  if (state.cluster().cluster.valid()) return Status::Ok();
  return Status(StatusCode::kUnavailable, "the cluster is not initialised yet: orrery ctl init");
}

/// The record of a store that is no tombstone.
Result<StoreRecord> FindStore(const PdState& state, StoreId store) {
  const auto found = state.stores().find(store);
  if (found == state.stores().end()) return Status(StatusCode::kNotFound, Name(store) + " is not known");
  if (found->second.state == StoreState::kTombstone) {
    return Status(StatusCode::kNotFound, Name(store) + " was removed");
  }
  return found->second;
}

Status CheckRegistration(const PdState& state, const Registration& store, const std::vector<StoreLife>& others_alive) {
  ORRERY_RETURN_IF_ERROR(CheckInitialised(state));
  if (store.cluster != state.cluster().cluster) {
    return Status(StatusCode::kWrongTarget, Name(store.life.store) + " belongs to cluster " + ToString(store.cluster) +
                                                ", this is cluster " + ToString(state.cluster().cluster));
  }
  if (!store.life.store.valid() || !store.life.incarnation.valid() || store.address.empty()) {
    return Status(StatusCode::kInvalidArgument, "a store needs an id, an incarnation and an address");
  }
  const auto known = state.stores().find(store.life.store);
  const bool keeps_directory = known != state.stores().end() && known->second.life == store.life;
  for (const auto& [id, other] : state.stores()) {
    if (id == store.life.store || other.state == StoreState::kTombstone || other.address != store.address) continue;
    // The other may have moved too, and wait for this one's old address.
    if (keeps_directory && std::ranges::count(others_alive, other.life) == 0) continue;
    return Status(StatusCode::kAlreadyExists,
                  Name(store.life.store) + " says that its address is " + store.address + ", but that is " + Name(id));
  }
  return Status::Ok();
}

/// A store comes back with another data directory: may it?
Status CheckNewLife(const StoreRecord& known, StoreLife life, const std::vector<StoreLife>& others_alive) {
  if (std::find(known.past.begin(), known.past.end(), life.incarnation) != known.past.end()) {
    return Status(StatusCode::kConflict,
                  Name(life.store) + " has started with a newer data directory since: this one must not come back");
  }
  if (std::find(others_alive.begin(), others_alive.end(), known.life) != others_alive.end()) {
    return Status(StatusCode::kAlreadyExists, Name(life.store) + " is running already, at " + known.address);
  }
  return Status::Ok();
}

size_t CountUp(const PdState& state) {
  return static_cast<size_t>(std::count_if(state.stores().begin(), state.stores().end(),
                                           [](const auto& entry) { return entry.second.state == StoreState::kUp; }));
}

Region FirstRegion(RegionId id, Bytes begin, Bytes end, const std::vector<StoreLife>& founders) {
  Region region{.id = id, .epoch = {.version = 1, .conf_version = 1}, .begin = std::move(begin), .end = std::move(end)};
  for (const StoreLife& founder : founders) {
    region.members.push_back({.peer = MakePeerId(LogIndex(), region.members.size() + 1), .life = founder});
  }
  return region;
}

}  // namespace

Result<PdCommand> DecideInitialise(const PdState& state, ClusterId cluster, uint32_t replicas, const PdConfig& config) {
  if (!cluster.valid()) return Status(StatusCode::kInvalidArgument, "a cluster needs an id");
  ORRERY_RETURN_IF_ERROR(CheckRange("replicas", replicas, 1, kReplicasMax));
  if (!state.cluster().cluster.valid()) {
    ORRERY_ASSIGN_OR_RETURN(PdCommand command, DecideConfig(state, config));
    command.records.emplace_back(ClusterFacts{.cluster = cluster, .replicas = replicas});
    return command;
  }
  if (state.cluster().cluster == cluster && state.cluster().replicas == replicas) return Decided(state, {});
  return Status(StatusCode::kAlreadyExists, "this is cluster " + ToString(state.cluster().cluster) + " with " +
                                                std::to_string(state.cluster().replicas) + " replicas already");
}

Result<PdCommand> DecideRegister(const PdState& state, const Registration& store,
                                 const std::vector<StoreLife>& others_alive) {
  ORRERY_RETURN_IF_ERROR(CheckRegistration(state, store, others_alive));
  StoreRecord record;
  const auto known = state.stores().find(store.life.store);
  if (known != state.stores().end()) {
    record = known->second;
    if (record.state == StoreState::kTombstone) {
      return Status(StatusCode::kConflict,
                    Name(store.life.store) + " was removed permanently: give the new one a new id");
    }
    if (record.life != store.life) {
      ORRERY_RETURN_IF_ERROR(CheckNewLife(record, store.life, others_alive));
      record.past.push_back(record.life.incarnation);
    }
  }
  record.life = store.life;
  record.address = store.address;
  record.doors = store.doors;
  record.labels = store.labels;
  if (known != state.stores().end() && record == known->second) return Decided(state, {});
  return Decided(state, {std::move(record)});
}

Result<PdCommand> DecideFounding(const PdState& state, const std::vector<StoreLife>& alive) {
  ORRERY_RETURN_IF_ERROR(CheckInitialised(state));
  ClusterFacts facts = state.cluster();
  if (!facts.founding.empty()) return Decided(state, {});
  std::vector<StoreLife> founders;
  std::set<std::string_view> hosts;
  for (const auto& [id, store] : state.stores()) {
    const bool is_alive = std::find(alive.begin(), alive.end(), store.life) != alive.end();
    if (store.state != StoreState::kUp || !is_alive || founders.size() == facts.replicas) continue;
    const std::string_view host = HostOf(store, state.config());
    if (host.empty() || hosts.insert(host).second) founders.push_back(store.life);
  }
  if (founders.size() < facts.replicas) {
    return Status(StatusCode::kUnavailable, "waiting for " + std::to_string(facts.replicas - founders.size()) +
                                                " more stores to found the first regions with " +
                                                std::to_string(facts.replicas) + " replicas" +
                                                (hosts.empty() ? "" : ", each on a host of its own"));
  }
  const Bytes border = Memcomparable(Bytes(1, static_cast<char>(KeyMode::kTransactional)));
  facts.founding = {FirstRegion(kFirstRawRegion, "", border, founders),
                    FirstRegion(kFirstTransactionalRegion, border, "", founders)};
  std::vector<PdRecord> records(facts.founding.begin(), facts.founding.end());
  records.push_back(std::move(facts));
  return Decided(state, std::move(records));
}

std::vector<Region> FoundedBy(const PdState& state, StoreLife life) {
  std::vector<Region> founded;
  for (const Region& region : state.cluster().founding) {
    const Region* present = state.regions().Find(region.id);
    const RegionMember* member = present == nullptr ? nullptr : present->MemberOn(life.store);
    if (member != nullptr && member->life == life && region.MemberOn(life.store) != nullptr &&
        region.MemberOn(life.store)->peer == member->peer) {
      founded.push_back(region);
    }
  }
  return founded;
}

Result<PdCommand> DecideDrain(const PdState& state, StoreId store) {
  ORRERY_ASSIGN_OR_RETURN(StoreRecord record, FindStore(state, store));
  if (record.state == StoreState::kDraining) return Decided(state, {});
  const size_t left = CountUp(state) - 1;
  if (left < state.cluster().replicas) {
    return Status(StatusCode::kConflict, Name(store) + " cannot be drained: " + std::to_string(left) +
                                             " others would be left for " + std::to_string(state.cluster().replicas) +
                                             " replicas of each region");
  }
  record.state = StoreState::kDraining;
  return Decided(state, {std::move(record)});
}

Result<PdCommand> DecideKeep(const PdState& state, StoreId store) {
  ORRERY_ASSIGN_OR_RETURN(StoreRecord record, FindStore(state, store));
  if (record.state == StoreState::kUp) return Decided(state, {});
  record.state = StoreState::kUp;
  return Decided(state, {std::move(record)});
}

Result<PdCommand> DecideRemove(const PdState& state, StoreId store) {
  const auto known = state.stores().find(store);
  if (known != state.stores().end() && known->second.state == StoreState::kTombstone) return Decided(state, {});
  ORRERY_ASSIGN_OR_RETURN(StoreRecord record, FindStore(state, store));
  if (record.state != StoreState::kDraining) {
    return Status(StatusCode::kConflict, Name(store) + " is in use: drain it first");
  }
  for (const auto& [id, region] : state.regions().by_id()) {
    if (region.MemberOn(store) == nullptr) continue;
    return Status(StatusCode::kConflict, Name(store) + " still has a replica of region " + ToString(id));
  }
  if (const std::optional<Bytes> gap = state.regions().FirstGap()) {
    return Status(StatusCode::kUnavailable, "the region of key " + Printable(*gap) + " has not registered yet, and " +
                                                Name(store) + " may have a replica of it");
  }
  record.state = StoreState::kTombstone;
  return Decided(state, {std::move(record)});
}

Result<PdCommand> DecideReplicas(const PdState& state, uint32_t replicas) {
  ORRERY_RETURN_IF_ERROR(CheckInitialised(state));
  ORRERY_RETURN_IF_ERROR(CheckRange("replicas", replicas, 1, kReplicasMax));
  ClusterFacts facts = state.cluster();
  if (facts.replicas == replicas) return Decided(state, {});
  if (const size_t up = CountUp(state); up < replicas) {
    return Status(StatusCode::kConflict,
                  std::to_string(replicas) + " replicas need as many stores, there are " + std::to_string(up));
  }
  facts.replicas = replicas;
  return Decided(state, {std::move(facts)});
}

Result<PdCommand> DecideConfig(const PdState& state, const PdConfig& config) {
  ORRERY_RETURN_IF_ERROR(config.Validate());
  if (config == state.config()) return Decided(state, {});
  return Decided(state, {config});
}

}  // namespace orrery
