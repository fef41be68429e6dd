#include "server/offline/recovery/make_plan.h"

#include <algorithm>

#include <doctest/doctest.h>

#include "api/cluster_version.h"
#include "api/keys/keys.h"
#include "pd/etcd/etcd_command.h"
#include "server/offline/recovery/files.h"
#include "server/offline/recovery/pd_founding.h"
#include "server/offline/recovery/testing/survey_parts.h"

namespace orrery::recovery {
namespace {

/// Stores 1 and 2 survive, 3 to 5 are lost. The placement driver has lost its majority.
class PlanFixture {
 public:
  PlanFixture() {
    for (const uint64_t store : {1, 2}) {
      surveys_.push_back({.cluster = ClusterId(7), .store = LifeOf(store), .known_drivers = {StoreId(1)}});
    }
    Add(1, RegionOn(1, 1, "", "", {1, 3, 4}));
  }

  Survey& On(uint64_t store) { return surveys_.at(store - 1); }

  /// A replica that has applied its whole log, up to entry 10 of term 2. Valid until the next one on that store.
  Replica& Add(uint64_t store, const Region& region) {
    Stores stores;
    for (const RegionMember& member : region.members) stores.push_back(member.life.store.value());
    return On(store).replicas.emplace_back(Replica{.self = PeerId(store),
                                                   .applied = region,
                                                   .commit = LogIndex(10),
                                                   .configurations = {Voters(10, stores)},
                                                   .last_term = Term(2),
                                                   .last_index = LogIndex(10),
                                                   .parts = {region}});
  }

  void AddToBoth(const Region& region) {
    Add(1, region);
    Add(2, region);
  }

  Result<Plan> Make(bool allow_empty = true) const {
    return MakePlan(surveys_, {.lost = {StoreId(3), StoreId(4), StoreId(5)}, .allow_empty = allow_empty});
  }

  /// What the plan does with the key: "kept", "empty", or the source and whether it is listed.
  std::string FateOf(const std::string& key) const {
    const Plan plan = Make().value();
    for (const Piece& piece : plan.pieces) {
      if (!piece.region.Contains(Border(key))) continue;
      if (!piece.source.valid()) return "empty";
      return (piece.complete ? "complete from " : "listed from ") + ToString(piece.source);
    }
    return "kept";
  }

 private:
  std::vector<Survey> surveys_;
};

TEST_CASE("Plan: a region is left alone only if every configuration that may be in force keeps a majority") {
  PlanFixture fixture;
  fixture.AddToBoth(RegionOn(10, 1, "a", "m", {1, 2, 3}));
  Replica& replica = fixture.On(2).replicas.back();
  std::string fate = "listed from 10";
  SUBCASE("unchanged") {
    fate = "kept";
  }
  SUBCASE("a later one in a log") {
    replica.configurations.push_back(Voters(11, {2, 3, 4}));
  }
  SUBCASE("the old half of a joint one") {
    Configuration& joint = replica.configurations.emplace_back(Voters(11, {1, 2, 3, 4}));
    joint.members[0].role = raft::MemberRole::kIncomingVoter;
    joint.members[3].role = raft::MemberRole::kDemotingVoter;
  }
  SUBCASE("an earlier one that a committed change has replaced") {
    replica.configurations.insert(replica.configurations.begin(), Voters(5, {2, 3, 4}));
    fate = "kept";
  }
  SUBCASE("a member has a tombstone") {
    fixture.On(2).replicas.pop_back();
    fixture.On(2).removed.push_back({RegionId(10), PeerId(2)});
  }
  SUBCASE("a member has another disk") {
    fixture.On(2).replicas.pop_back();
    fixture.On(2).store.incarnation = Incarnation(9);
  }
  CHECK(fixture.FateOf("b") == fate);
}

TEST_CASE("Plan: the best log is the one with the highest term, and its uncommitted rivals count for nothing") {
  PlanFixture fixture;
  Replica& stale = fixture.Add(1, RegionOn(10, 1, "a", "m", {1, 2, 3, 4, 5}));
  stale.last_index = LogIndex(20);
  stale.parts = {RegionOn(10, 2, "f", "m", {1, 2, 3}), RegionOn(11, 2, "a", "f", {1, 2, 3})};
  fixture.Add(2, RegionOn(10, 1, "a", "m", {1, 2, 3, 4, 5})).last_term = Term(3);
  const Plan plan = fixture.Make().value();
  const Piece& piece = plan.pieces.at(1);
  CHECK(piece.region.Covers(Border("a"), Border("m")));
  CHECK(piece.store() == StoreId(2));
  CHECK(plan.retired == std::vector{RegionId(10), RegionId(11)});
}

TEST_CASE("Plan: a lagging parent supplies the keys of a lost child, and is rebuilt although it has a majority") {
  PlanFixture fixture;
  fixture.Add(1, RegionOn(10, 2, "f", "m", {1, 2, 3})).last_index = LogIndex(30);
  fixture.Add(2, RegionOn(10, 1, "a", "m", {1, 2, 3}));
  CHECK(fixture.FateOf("b") == "listed from 10");
  CHECK(fixture.FateOf("g") == "complete from 10");
  CHECK(fixture.FateOf("x") == "empty");
  CHECK(fixture.Make(false).code() == StatusCode::kConflict);
}

TEST_CASE("Plan: a frozen source is complete only while its target's log shows that it was not absorbed") {
  PlanFixture fixture;
  for (const uint64_t store : {1, 2}) {
    Replica& source = fixture.Add(store, RegionOn(10, 1, "a", "f", {1, 2, 3}));
    source.reshaping = true;
    source.merge_attempt = "attempt";
    source.frozen_for = RegionId(11);
  }
  SUBCASE("the target is gone") {
    CHECK(fixture.FateOf("b") == "listed from 10");
  }
  SUBCASE("the target expects it") {
    Replica& target = fixture.Add(1, RegionOn(11, 1, "f", "m", {1, 2, 3}));
    target.reshaping = true;
    target.merge_attempt = "attempt";
    CHECK(fixture.FateOf("b") == "complete from 10");
    CHECK(fixture.FateOf("g") == "complete from 11");
  }
  SUBCASE("the target's log absorbs it") {
    Replica& target = fixture.Add(1, RegionOn(11, 1, "f", "m", {1, 2, 3}));
    target.reshaping = true;
    target.parts = {RegionOn(11, 2, "a", "m", {1, 2, 3})};
    CHECK(fixture.FateOf("b") == "complete from 11");
  }
}

TEST_CASE("Plan: two majorities for one key are refused") {
  PlanFixture fixture;
  fixture.Add(1, RegionOn(10, 1, "a", "m", {1}));
  fixture.Add(2, RegionOn(11, 2, "a", "f", {2}));
  CHECK(fixture.Make().status().message().find("different times") != std::string_view::npos);
}

TEST_CASE("Plan: the placement driver's limits rise above all that is stored, and its other rows stay") {
  PlanFixture fixture;
  fixture.Add(1, RegionOn(10, 4, "", "", {1, 3, 4}));
  const std::vector<PdRecord> untouched = {PdPolicy{.merge_bytes = 5}, KeyspaceRecord{.name = "tenant", .id = 1},
                                           ServiceSafePoint{.service = "backup", .expires_ms = 9}, ClusterVersion{2}};
  std::vector<PdRecord> records = {ClusterFacts{.cluster = ClusterId(7), .replicas = 5},
                                   IdsBelow{3000},
                                   TimestampsBelow{400},
                                   GcSafePoint{Timestamp(8)},
                                   RegionOn(12, 9, "a", "b", {3}),
                                   StoreRecord{.life = LifeOf(3)}};
  records.insert(records.end(), untouched.begin(), untouched.end());
  for (const PdRecord& record : records) fixture.On(1).pd_rows[RecordName(record)] = EncodeRecord(record);
  fixture.On(2).maxima = {.region_id = 5000, .region_version = 4, .time_ms = 700, .safe_point = Timestamp(9)};
  fixture.On(2).keyspaces = {0, 1, 4};
  const Plan plan = fixture.Make().value();
  const PdRows rows = FinalPdRows(plan).value();
  const PdState state = PdStateOf(rows).value();
  for (const PdRecord& record : untouched) CHECK(rows.at(RecordName(record)) == EncodeRecord(record));
  CHECK(state.cluster().cluster == plan.new_cluster);
  CHECK(state.cluster().replicas == 5);
  CHECK_FALSE(state.cluster().founding.empty());
  REQUIRE(state.regions().size() == 1);
  const Region& region = state.regions().by_id().begin()->second;
  CHECK(region.id.value() > 5000);
  CHECK(region.epoch.version == 10);
  CHECK(state.ids_below() > region.id.value());
  CHECK(state.timestamps_below_ms() == 60'700);
  CHECK(state.gc_safe_point() == Timestamp(9));
  CHECK(state.keyspaces() == std::map<std::string, uint32_t>{{"recovered-4", 4}, {"tenant", 1}});
  CHECK(state.stores().at(StoreId(3)).state == StoreState::kTombstone);
}

TEST_CASE("Plan: without the placement driver's rows, the cluster has the lowest version of the stores with replicas") {
  PlanFixture fixture;
  fixture.Add(1, RegionOn(10, 4, "", "", {1, 3, 4}));
  fixture.On(1).format = 4;
  const auto version = [&] { return PdStateOf(fixture.Make().value().pd.rows).value().version(); };
  CHECK(version() == 4);
  fixture.Add(2, RegionOn(10, 4, "", "", {2, 3, 4}));
  fixture.On(2).format = 3;
  CHECK(version() == 3);
}

TEST_CASE("Plan: no revision of etcd's API comes again, and watches from a lost one are cancelled") {
  const auto head_after = [](uint32_t cluster_version, int64_t stored) -> std::optional<EtcdHead> {
    PlanFixture fixture;
    fixture.Add(1, RegionOn(10, 4, "", "", {1, 3, 4}));
    const Bytes name(kEtcdHeadRow);
    for (const PdRecord& record : {PdRecord(ClusterVersion{cluster_version}), PdRecord(TimestampsBelow{400})}) {
      fixture.On(1).pd_rows[RecordName(record)] = EncodeRecord(record);
    }
    if (stored != 0) fixture.On(1).pd_rows[name] = EncodeEtcdRow(EtcdHead{.sequence = 5, .revision = stored});
    const PdRows rows = FinalPdRows(fixture.Make().value()).value();
    if (!rows.contains(name)) return std::nullopt;
    EtcdCommand found;
    REQUIRE(DecodeEtcdRow(name, rows.at(name), found).ok());
    CHECK(found.head.compacted == found.head.revision);
    return found.head;
  };
  constexpr uint32_t kWithEtcd = FirstVersionWith(Feature::kEtcd);
  // The microseconds of the plan's first time, unless the stored revision is beyond them.
  CHECK(head_after(kWithEtcd, 0).value().revision == 60'400'000);
  CHECK(head_after(kWithEtcd, 77).value().revision == 60'400'000);
  CHECK(head_after(kWithEtcd, 77).value().sequence == 5);
  CHECK(head_after(kWithEtcd, 90'000'000).value().revision == 90'000'001);
  CHECK_FALSE(head_after(kWithEtcd - 1, 0).has_value());  // Earlier releases cannot read the row.
}

TEST_CASE("Plan: surveys that give one version of a region different keys are refused") {
  PlanFixture fixture;
  fixture.AddToBoth(RegionOn(10, 1, "a", "m", {1, 2, 3}));
  for (const uint64_t store : {1, 2}) fixture.On(store).replicas.back().applied.end = Border("z");
  CHECK(fixture.Make().code() == StatusCode::kConflict);
}

/// With a checksum that fits, so that the damage reaches the decoder.
Bytes WithByteChanged(Bytes file, size_t at, uint8_t mask) {
  file.resize(file.size() - sizeof(uint32_t));
  file[at] = static_cast<char>(file[at] ^ mask);
  Encoder(file).Fixed32(Crc32c(file));
  return file;
}

TEST_CASE("Recovery files: a cut or changed plan is refused, and no changed survey crashes the planner") {
  PlanFixture fixture;
  fixture.AddToBoth(RegionOn(10, 1, "a", "m", {1, 2, 3}));
  fixture.Add(1, RegionOn(11, 1, "m", "z", {1, 3, 4}));
  const Bytes plan = EncodePlan(fixture.Make().value());
  CHECK(EncodePlan(DecodePlan(plan).value()) == plan);
  for (size_t size = 0; size < plan.size(); ++size) CHECK_FALSE(DecodePlan(plan.substr(0, size)).ok());
  for (size_t at = 0; at + sizeof(uint32_t) < plan.size(); ++at) {
    CAPTURE(at);
    CHECK_FALSE(DecodePlan(WithByteChanged(plan, at, 1)).ok());
  }
  const Bytes survey = EncodeSurvey(fixture.On(1));
  size_t planned = 0;
  for (size_t at = 0; at + sizeof(uint32_t) < survey.size(); ++at) {
    for (const uint8_t mask : {0x01, 0x0a, 0x80, 0xff}) {
      const Result<Survey> changed = DecodeSurvey(WithByteChanged(survey, at, mask));
      if (!changed.ok()) continue;
      fixture.On(1) = *changed;
      if (fixture.Make().ok()) ++planned;
    }
  }
  CHECK(planned > 0);
}

}  // namespace
}  // namespace orrery::recovery
