#include "server/offline/recovery/pd_founding.h"

#include <algorithm>
#include <set>

#include "api/etcd_version.h"
#include "api/keys/keys.h"
#include "pd/etcd/etcd_command.h"
#include "pd/keyspaces.h"
#include "raft/region/peer_id.h"
#include "runtime/base/assert.h"

namespace orrery::recovery {
namespace {

/// Between the best surviving log and the new one, so that an index that a lost member used does not come again.
constexpr uint64_t kIndexMargin = 1'000'000;

void PutRecord(const PdRecord& record, PdRows& rows) {
  rows[RecordName(record)] = EncodeRecord(record);
}

std::string AddressOf(StoreId store, std::span<const Survey> surveys, const PdState& state) {
  if (const auto record = state.stores().find(store); record != state.stores().end()) return record->second.address;
  for (const Survey& survey : surveys) {
    const auto known = std::ranges::find(survey.known_addresses, store, &KnownAddress::store);
    if (known != survey.known_addresses.end()) return known->address;
  }
  return "";
}

/// The surviving voters; if there is none, the store with the best log, or else the first one.
std::vector<GroupMember> ChooseMembers(std::span<const Survey> surveys, const Census& census) {
  std::vector<GroupMember> members;
  StoreLife fallback = surveys.front().store;
  if (const auto group = census.groups().find(kPdRegion); group != census.groups().end()) {
    const Copy& best = group->second.copies.front();
    fallback = best.survey->store;
    for (const GroupMember& member : best.replica->configurations.back().members) {
      const bool survives = std::ranges::count(surveys, member.life, &Survey::store) > 0;
      if (survives && raft::VotesInNew(member.role))
        members.push_back({.life = member.life, .address = member.address});
    }
  }
  if (members.empty()) members.push_back({.life = fallback});
  for (size_t i = 0; i < members.size(); ++i) members[i].peer = MakePeerId(LogIndex(), i + 1);
  return members;
}

/// An empty `founding` would make the placement driver found the first regions again, over the recovered ones.
void PutCluster(std::span<const Survey> surveys, const Census& census, const PdState& state, Plan& plan) {
  ClusterFacts facts = state.cluster();
  if (!facts.cluster.valid()) {
    // The most common number of voters was probably the configured one.
    std::map<uint32_t, size_t> counts = {{facts.replicas, 0}};
    for (const auto& [id, group] : census.groups()) {
      const auto votes = [](const GroupMember& member) { return raft::VotesInNew(member.role); };
      const auto voters = std::ranges::count_if(group.configurations.front()->members, votes);
      if (id != kPdRegion) ++counts[static_cast<uint32_t>(voters)];
    }
    facts.replicas = std::ranges::max_element(counts, {}, [](const auto& count) { return count.second; })->first;
    facts.cluster = plan.old_cluster;
    // A directory without replicas may be newer than the last upgrade, and never have been prepared.
    const auto rank = [](const Survey& survey) { return std::pair(survey.replicas.empty(), survey.format); };
    const uint32_t version = std::ranges::min(surveys, {}, rank).format;
    if (version > kFirstClusterVersion) PutRecord(ClusterVersion{version}, plan.pd.rows);
  }
  if (facts.founding.empty()) facts.founding.push_back({.id = kFirstRawRegion});
  PutRecord(facts, plan.pd.rows);
}

/// Lost stores become tombstones, so that their replicas are replaced at once.
void PutStores(std::span<const Survey> surveys, const PdState& state, Plan& plan) {
  const auto record_of = [&](StoreId store) {
    const auto known = state.stores().find(store);
    if (known != state.stores().end()) return known->second;
    return StoreRecord{.life = {.store = store}, .address = AddressOf(store, surveys, state)};
  };
  for (const StoreId store : plan.lost) {
    StoreRecord record = record_of(store);
    record.state = StoreState::kTombstone;
    PutRecord(record, plan.pd.rows);
  }
  std::set<StoreId> holders;
  for (const Piece& piece : plan.pieces) holders.insert(piece.store());
  for (const GroupMember& member : plan.pd.members) holders.insert(member.life.store);
  for (const Survivor& survivor : plan.survivors) {
    const StoreId store = survivor.store.store;
    StoreRecord record = record_of(store);
    if (!record.address.empty()) plan.pd.addresses.push_back({store, record.address});
    if (!state.stores().contains(store)) continue;  // It registers when it starts, if it takes data.
    record.life = survivor.store;
    std::erase(record.past, survivor.store.incarnation);
    const bool is_needed = holders.contains(store) || !survivor.stays.empty();
    if (record.state == StoreState::kTombstone && is_needed) record.state = StoreState::kDraining;
    PutRecord(record, plan.pd.rows);
  }
}

/// Rows under a number that PD does not know may be those of a keyspace whose record was lost.
void PutKeyspaces(std::span<const Survey> surveys, const PdState& state, Plan& plan) {
  const std::set<uint32_t> used = UsedKeyspaceNumbers(state);
  std::set<uint32_t> unnamed;
  for (const Survey& survey : surveys) {
    for (const uint32_t id : survey.keyspaces) {
      if (!used.contains(id) && id < kKeyspaceMax) unnamed.insert(id);
    }
  }
  plan.unnamed_keyspaces.assign(unnamed.begin(), unnamed.end());
  for (const uint32_t id : unnamed)
    PutRecord(KeyspaceRecord{.name = RecoveredKeyspaceName(id), .id = id}, plan.pd.rows);
}

/// Clients may have seen revisions that were lost. None comes again, and watches that resume are cancelled. The time
/// bounds them even if no replica has survived.
Status SkipEtcdRevisions(uint64_t time_ms, PdRows& rows) {
  EtcdCommand stored;
  const Bytes name(kEtcdHeadRow);
  if (rows.contains(name)) ORRERY_RETURN_IF_ERROR(DecodeEtcdRow(name, rows.at(name), stored));
  EtcdHead& head = stored.head;
  head.compacted = head.revision = std::max(head.revision + 1, EtcdRevisionAt(time_ms));
  rows[name] = EncodeEtcdRow(head);
  return Status::Ok();
}

}  // namespace

Result<PdState> PdStateOf(const PdRows& rows) {
  PdState state;
  for (const auto& [name, value] : rows) {
    if (!IsEtcdRow(name)) ORRERY_RETURN_IF_ERROR(state.Restore(name, value));
  }
  return state;
}

const Survey* BestPdSurvey(const Census& census) {
  const auto group = census.groups().find(kPdRegion);
  return group == census.groups().end() ? nullptr : group->second.copies.front().survey;
}

void FoundPd(std::span<const Survey> surveys, const Census& census, const PdState& state, Plan& plan) {
  PdFounding& pd = plan.pd;
  pd.members = ChooseMembers(surveys, census);
  pd.complete = census.IsComplete(kPdRegion);
  pd.index = LogIndex(kIndexMargin);
  if (const Survey* best = BestPdSurvey(census)) {
    pd.source = best->store.store;
    pd.rows = best->pd_rows;
    pd.index = census.groups().at(kPdRegion).copies.front().replica->last_index + kIndexMargin;
  }
  ORRERY_ASSERT(!pd.complete || pd.source.valid());
  ORRERY_ASSERT(plan.survivors.size() == surveys.size());
  for (const auto& [id, region] : state.regions().by_id()) pd.rows.erase(RegionRecordName(id));
  for (const Region& region : plan.kept) PutRecord(region, pd.rows);
  for (const Piece& piece : plan.pieces) PutRecord(piece.region, pd.rows);
  PutRecord(IdsBelow{plan.first_id}, pd.rows);
  PutRecord(TimestampsBelow{plan.first_time_ms}, pd.rows);
  PutRecord(GcSafePoint{plan.safe_point}, pd.rows);
  PutCluster(surveys, census, state, plan);
  PutStores(surveys, state, plan);
  PutKeyspaces(surveys, state, plan);
}

Result<PdRows> FinalPdRows(const Plan& plan) {
  ORRERY_ASSIGN_OR_RETURN(const PdState state, PdStateOf(plan.pd.rows));
  ClusterFacts facts = state.cluster();
  facts.cluster = plan.new_cluster;
  PdRows rows = plan.pd.rows;
  PutRecord(facts, rows);
  if (Has(state.version(), Feature::kEtcd)) ORRERY_RETURN_IF_ERROR(SkipEtcdRevisions(plan.first_time_ms, rows));
  // Writes may have been lost, so a new history begins, also under the old cluster id.
  if (Has(state.version(), Feature::kHistories)) PutRecord(Timeline{.founded_ms = plan.first_time_ms}, rows);
  return rows;
}

}  // namespace orrery::recovery
