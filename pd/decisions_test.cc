#include "pd/decisions.h"
#include "pd/keyspaces.h"

#include <doctest/doctest.h>

#include "api/keys/keys.h"
#include "pd/gc.h"

using namespace orrery;

namespace {

constexpr ClusterId kCluster{7};

StoreLife Life(uint64_t store, uint64_t incarnation = 1) {
  return {StoreId(store), Incarnation(incarnation)};
}

Registration Register(uint64_t store, const std::string& address, uint64_t incarnation = 1) {
  return {.cluster = kCluster, .life = Life(store, incarnation), .address = address};
}

/// A placement driver whose decisions are applied at once.
struct Pd {
  PdState state;
  uint64_t index = 0;

  Status Do(const Result<PdCommand>& decided) {
    if (!decided.ok()) return decided.status();
    // Through bytes, as the log holds it.
    const PdCommand command = DecodePdCommand(EncodePdCommand(decided.value())).value();
    const StatusCode code = state.Apply(LogIndex(++index), command, [](ByteView, std::optional<ByteView>) {});
    return code == StatusCode::kOk ? Status::Ok() : Status(code, "not applied");
  }
  /// Stores 1 to `stores`, at addresses "1", "2" and so on.
  static Pd With(uint64_t stores) {
    Pd pd;
    REQUIRE(pd.Do(DecideInitialise(pd.state, kCluster, 3)).ok());
    for (uint64_t id = 1; id <= stores; ++id) {
      REQUIRE(pd.Do(DecideRegister(pd.state, Register(id, std::to_string(id)), {})).ok());
    }
    return pd;
  }
};

}  // namespace

TEST_CASE("Founding: a cluster is initialised once, and founded when there are stores for all replicas") {
  Pd pd;
  CHECK(pd.Do(DecideRegister(pd.state, Register(1, "a"), {})).code() == StatusCode::kUnavailable);
  CHECK(pd.Do(DecideInitialise(pd.state, kCluster, 0)).code() == StatusCode::kInvalidArgument);
  pd = Pd::With(2);
  CHECK(pd.Do(DecideInitialise(pd.state, kCluster, 3)).ok());
  CHECK(pd.Do(DecideInitialise(pd.state, ClusterId(8), 3)).code() == StatusCode::kAlreadyExists);
  CHECK(pd.Do(DecideFounding(pd.state, {Life(1), Life(2)})).code() == StatusCode::kUnavailable);
  REQUIRE(pd.Do(DecideRegister(pd.state, Register(3, "3"), {})).ok());
  CHECK(pd.Do(DecideFounding(pd.state, {Life(1), Life(2)})).code() == StatusCode::kUnavailable);  // 3 is silent.
  REQUIRE(pd.Do(DecideFounding(pd.state, {Life(1), Life(2), Life(3)})).ok());

  CHECK(!pd.state.regions().FirstGap().has_value());
  const Region* raw = pd.state.regions().FindByKey(RowKey(KeyMode::kRaw, Keyspace{kKeyspaceMax}, "\xff\xff\xff\xff"));
  const Region* transactional = pd.state.regions().FindByKey(RowKey(KeyMode::kTransactional, Keyspace{0}, ""));
  CHECK(raw->id == kFirstRawRegion);
  CHECK(transactional->id == kFirstTransactionalRegion);
  CHECK(raw->members.size() == 3);
  CHECK(DecideFounding(pd.state, {}).value().records.empty());
  CHECK(FoundedBy(pd.state, Life(1)).size() == 2);
  CHECK(FoundedBy(pd.state, Life(1, 2)).empty());

  Region moved = *raw;
  ++moved.epoch.conf_version;
  moved.members.erase(moved.members.begin());
  REQUIRE(pd.Do(PdCommand{.records = {moved}}).ok());
  CHECK(FoundedBy(pd.state, Life(1)) == std::vector<Region>{*transactional});  // The raw region goes on without it.
}

TEST_CASE("Stores: who registers is who it says it is, and at nobody else's address") {
  Pd pd = Pd::With(3);
  CHECK(DecideRegister(pd.state, Register(1, "1"), {}).value().records.empty());
  CHECK(DecideRegister(pd.state, Register(4, "2"), {}).code() == StatusCode::kAlreadyExists);
  Registration stranger = Register(4, "4");
  stranger.cluster = ClusterId(8);
  CHECK(DecideRegister(pd.state, stranger, {}).code() == StatusCode::kWrongTarget);
  CHECK(DecideRegister(pd.state, Register(4, ""), {}).code() == StatusCode::kInvalidArgument);
  REQUIRE(pd.Do(DecideRegister(pd.state, Register(1, "elsewhere"), {})).ok());
  CHECK(pd.state.stores().at(StoreId(1)).address == "elsewhere");
}

TEST_CASE("Stores: two exchange their addresses, once neither reports from its old one") {
  Pd pd = Pd::With(3);
  CHECK(DecideRegister(pd.state, Register(1, "2"), {Life(2)}).code() == StatusCode::kAlreadyExists);
  CHECK(DecideRegister(pd.state, Register(1, "2", 2), {}).code() == StatusCode::kAlreadyExists);  // An empty disk.
  REQUIRE(pd.Do(DecideRegister(pd.state, Register(1, "2"), {Life(3)})).ok());
  CHECK(DecideRegister(pd.state, Register(2, "2"), {Life(1)}).code() == StatusCode::kAlreadyExists);
  REQUIRE(pd.Do(DecideRegister(pd.state, Register(2, "1"), {Life(1), Life(3)})).ok());
  CHECK(pd.state.stores().at(StoreId(1)).address == "2");
  CHECK(pd.state.stores().at(StoreId(2)).address == "1");
}

TEST_CASE("Stores: a lost disk begins another life, and the earlier one never comes back") {
  Pd pd = Pd::With(3);
  CHECK(DecideRegister(pd.state, Register(1, "1", 2), {Life(1)}).code() == StatusCode::kAlreadyExists);
  REQUIRE(pd.Do(DecideRegister(pd.state, Register(1, "1", 2), {Life(2)})).ok());
  CHECK(pd.state.stores().at(StoreId(1)).life == Life(1, 2));
  CHECK(DecideRegister(pd.state, Register(1, "1", 1), {}).code() == StatusCode::kConflict);
}

TEST_CASE("Stores: drained, then removed for good") {
  Pd pd = Pd::With(4);
  REQUIRE(pd.Do(DecideFounding(pd.state, {Life(1), Life(2), Life(3)})).ok());
  CHECK(pd.Do(DecideDrain(pd.state, StoreId(9))).code() == StatusCode::kNotFound);
  CHECK(pd.Do(DecideRemove(pd.state, StoreId(1))).code() == StatusCode::kConflict);  // In use.
  REQUIRE(pd.Do(DecideDrain(pd.state, StoreId(1))).ok());
  CHECK(pd.Do(DecideDrain(pd.state, StoreId(2))).code() == StatusCode::kConflict);   // Two would be left for three.
  CHECK(pd.Do(DecideRemove(pd.state, StoreId(1))).code() == StatusCode::kConflict);  // It still has replicas.
  for (const RegionId id : {kFirstRawRegion, kFirstTransactionalRegion}) {
    Region region = *pd.state.regions().Find(id);
    ++region.epoch.conf_version;
    region.members.front().life = Life(4);
    REQUIRE(pd.Do(PdCommand{.records = {region}}).ok());
  }
  REQUIRE(pd.Do(DecideRemove(pd.state, StoreId(1))).ok());
  CHECK(pd.Do(DecideRemove(pd.state, StoreId(1))).ok());
  CHECK(pd.Do(DecideKeep(pd.state, StoreId(1))).code() == StatusCode::kNotFound);
  CHECK(DecideRegister(pd.state, Register(1, "1"), {}).code() == StatusCode::kConflict);
  CHECK(pd.Do(DecideRegister(pd.state, Register(5, "1"), {})).ok());  // Its address is free again.
}

TEST_CASE("Stores: none is removed while a region is unheard of that may live there") {
  Pd pd = Pd::With(4);
  REQUIRE(pd.Do(DecideFounding(pd.state, {Life(2), Life(3), Life(4)})).ok());
  REQUIRE(pd.Do(DecideDrain(pd.state, StoreId(1))).ok());
  Region parent = *pd.state.regions().Find(kFirstRawRegion);
  ++parent.epoch.version;
  parent.end = "m";
  REQUIRE(pd.Do(PdCommand{.records = {parent}}).ok());
  CHECK(DecideRemove(pd.state, StoreId(1)).code() == StatusCode::kUnavailable);
}

TEST_CASE("Keyspaces: each name gets a number of its own") {
  Pd pd = Pd::With(1);
  REQUIRE(pd.Do(DecideKeyspace(pd.state, "one")).ok());
  REQUIRE(pd.Do(DecideKeyspace(pd.state, "two")).ok());
  CHECK(pd.state.keyspaces() == std::map<std::string, uint32_t>{{"one", 1}, {"two", 2}});
  CHECK(DecideKeyspaceDeletion(pd.state, "two", 1).code() == StatusCode::kNotFound);
  CHECK(DecideKeyspaceDeletion(pd.state, "DEFAULT", 0).code() == StatusCode::kInvalidArgument);
  CHECK(pd.Do(DecideKeyspaceDeletion(pd.state, "two", 2)).ok());
  CHECK(LiveKeyspaces(pd.state) == std::map<std::string, uint32_t>{{"one", 1}});
  const size_t records = pd.state.keyspaces().size();
  CHECK(pd.Do(DecideKeyspace(pd.state, "two")).ok());
  CHECK(pd.state.keyspaces().size() > records);
  CHECK(pd.Do(DecideKeyspaceDeletion(pd.state, "two", 2)).ok());  // A late copy.
  CHECK(LiveKeyspaces(pd.state) == std::map<std::string, uint32_t>{{"one", 1}, {"two", 3}});
  for (const char* taken : {"one", "DEFAULT"}) {
    CHECK(DecideKeyspace(pd.state, taken).code() == StatusCode::kAlreadyExists);
  }
  for (const std::string& bad : {std::string(), std::string("a b"), std::string(65, 'a')}) {
    CHECK(DecideKeyspace(pd.state, bad).code() == StatusCode::kInvalidArgument);
  }
}

TEST_CASE("Configuration: nonsense is refused by name") {
  Pd pd = Pd::With(3);
  PdConfig config{.moves_per_store = 0};
  CHECK(DecideConfig(pd.state, config).status().message().find("moves_per_store") != std::string_view::npos);
  config = {.location_labels = {"zone", "zone"}};
  CHECK(DecideConfig(pd.state, config).code() == StatusCode::kInvalidArgument);
  config = {.silent_after = seconds(60), .down_after = seconds(30)};
  CHECK(DecideConfig(pd.state, config).code() == StatusCode::kInvalidArgument);
  CHECK(pd.Do(DecideReplicas(pd.state, 5)).code() == StatusCode::kConflict);
  REQUIRE(pd.Do(DecideReplicas(pd.state, 1)).ok());
  CHECK(pd.state.cluster().replicas == 1);
}

TEST_CASE("GC: the safe point only rises, and no further than services allow") {
  Pd pd = Pd::With(0);
  const auto keep = [&pd](const char* service, uint64_t from, uint64_t lifetime_ms, uint64_t now_ms) {
    return pd.Do(DecideServiceSafePoint(pd.state, service, Timestamp(from), lifetime_ms, now_ms));
  };
  const auto raise = [&pd](uint64_t to, uint64_t now_ms) {
    REQUIRE(pd.Do(DecideGcSafePoint(pd.state, Timestamp(to), now_ms)).ok());
    return pd.state.gc_safe_point().value();
  };
  CHECK(raise(10, 0) == 10);
  CHECK(raise(5, 0) == 10);
  CHECK(keep("backup", 20, 1000, 0).ok());
  CHECK(raise(50, 500) == 20);
  CHECK(keep("cdc", 15, 1000, 500).code() == StatusCode::kConflict);
  CHECK(raise(50, 1000) == 50);  // The backup has expired.
  CHECK(keep("", 60, 1000, 0).code() == StatusCode::kInvalidArgument);
  CHECK(keep("cdc", 60, ServiceSafePoint::kNever, 1000).ok());
  CHECK(pd.state.services().size() == 1);  // What has expired is swept.
  CHECK(raise(99, ServiceSafePoint::kNever - 1) == 60);
  REQUIRE(pd.Do(DecideServiceDone(pd.state, "cdc")).ok());
  CHECK(raise(99, 0) == 99);
}

TEST_CASE("GC: the newest follower stays recorded after it has expired, and holds nothing") {
  Pd pd = Pd::With(0);
  for (const auto& [name, from] : {std::pair("follow-a", 30), {"follow-b", 20}, {"begin-follow-c", 40}}) {
    REQUIRE(pd.Do(DecideServiceSafePoint(pd.state, name, Timestamp(from), 1000, 0)).ok());
  }
  REQUIRE(pd.Do(DecideServiceSafePoint(pd.state, "other", Timestamp(60), 1000, 5000)).ok());
  REQUIRE(pd.Do(DecideGcSafePoint(pd.state, Timestamp(50), 5000)).ok());
  CHECK(pd.state.gc_safe_point() == Timestamp(50));
  CHECK(pd.state.services().size() == 2);
  CHECK(NewestFollower(pd.state)->service == "follow-a");
  REQUIRE(pd.Do(DecideServiceDone(pd.state, "follow-a")).ok());
  CHECK(NewestFollower(pd.state) == nullptr);
}

TEST_CASE("GC: what a worker was told to remove counts as gone") {
  Pd pd = Pd::With(0);
  const auto keep = [&pd](const char* service, uint64_t from) {
    return pd.Do(DecideServiceSafePoint(pd.state, service, Timestamp(from), ServiceSafePoint::kNever, 0));
  };
  CHECK(keep("backup", 40).ok());
  CHECK(keep("cdc", 30).ok());  // Nobody was told anything.
  CHECK(keep(kGcWorker, 100).ok());
  CHECK(LeastServiceSafePoint(pd.state, 0)->service == "cdc");  // That is what the worker hears.
  CHECK(keep("late", 29).code() == StatusCode::kConflict);
  CHECK(keep("late", 30).ok());
}
