// The planner's rules for hosts, full disks, load and merges.

#include <doctest/doctest.h>

#include "api/keys/keys.h"
#include "api/pd/labels.h"
#include "pd/coordinator.h"
#include "pd/decisions.h"
#include "pd/requests.h"
#include "pd/settings.h"
#include "pd/testing/view_builder.h"

namespace orrery {
namespace {

using testing::ViewBuilder;

Bytes PolicyKey(char key) {
  return RowKey(KeyMode::kTransactional, Keyspace(), Bytes(1, key));
}

void AddRange(ViewBuilder& b, uint64_t id, char begin, char end, const std::vector<uint64_t>& stores, uint64_t mib) {
  RegionReport& report = b.Region(id, stores, mib);
  report.region.begin = PolicyKey(begin);
  report.region.end = PolicyKey(end);
  ++report.region.epoch.version;
  b.Say();
}

void Finalize(ViewBuilder& b, const PdPolicy& policy) {
  const PdCommand command{.decided_on = std::nullopt, .records = {ClusterVersion{kClusterVersion}, policy}};
  b.state.Apply(LogIndex(1000), command, [](ByteView, std::optional<ByteView>) {});
  b.view.Learn(b.state);
}

void ReportLoad(ViewBuilder& b, uint64_t store, uint64_t region, uint64_t per_second, char split) {
  const RegionLoad load{
      .region = RegionId(region), .version = 2, .per_second = per_second, .split_key = PolicyKey(split)};
  REQUIRE(b.view.HearStore({.life = ViewBuilder::Life(store), .loads = {load}}).ok());
}

std::string Planned(const ViewBuilder& b) {
  std::string text;
  for (const Operator& what : MakePlan(b.view, {}).start)
    text += ToString(what.region) + ": " + ToString(what.steps) + ";";
  return text;
}

const PdConfig kWithoutBalance{.balance_leaders = false, .balance_regions = false};

TEST_CASE("hosts: no founding, repair or request puts two voters on one") {
  ViewBuilder b;
  b.Store(1, "a").Store(2, "a").Store(3, "b").Store(4, "b");
  std::vector<StoreLife> alive = {b.Life(1), b.Life(2), b.Life(3), b.Life(4), b.Life(5)};
  CHECK(DecideFounding(b.state, alive).code() == StatusCode::kUnavailable);
  b.Region(10, {1, 3});
  CHECK(Planned(b).find("add a learner on store 4, promote store 4;") == std::string::npos);
  CHECK(Why(b.view, {}, RegionId(10)).at(1).find("is on the host of another replica") != std::string::npos);
  CHECK(RequestMove(b.view, RegionId(10), StoreId(3), StoreId(2)).code() == StatusCode::kConflict);
  b.Store(5, "c");
  CHECK(Planned(b) == "10: add a learner on store 5, promote store 5;");
  const Region founded = std::get<Region>(DecideFounding(b.state, alive)->records.front());
  for (const uint64_t store : {1, 3, 5}) CHECK(founded.MemberOn(StoreId(store)) != nullptr);
}

TEST_CASE("space: a store gets no replica that would fill it, and loses its own when it is critical") {
  ViewBuilder b(3, kWithoutBalance);
  b.Store(1).Store(2).Store(3);
  b.Region(10, {1, 2}, 64);
  REQUIRE(b.view.HearStore({.life = b.Life(3), .capacity_bytes = 70 << 20, .free_bytes = 70 << 20}).ok());
  CHECK(Planned(b).empty());
  b.Hear(3).Store(4);
  b.Region(10, {1, 2, 3}, 64).region.epoch.conf_version = 9;
  b.Say();
  REQUIRE(b.view.HearStore({.life = b.Life(3), .space = SpaceLevel::kCritical}).ok());
  CHECK(Planned(b) == "10: add a learner on store 4, promote store 4 instead of store 3, remove store 3;");
}

TEST_CASE("load: a region that the Redis clients of one store use is led there, and is not split") {
  ViewBuilder b(3, kWithoutBalance);
  b.Store(1).Store(2).Store(3).Store(4);
  AddRange(b, 10, 'a', 'm', {1, 2, 3}, 1);
  const auto planned = [&b](uint64_t per_second, uint64_t origin) {
    const RegionLoad load{.region = RegionId(10),
                          .version = 2,
                          .per_second = per_second,
                          .split_key = PolicyKey('f'),
                          .origin = StoreId(origin)};
    REQUIRE(b.view.HearStore({.life = ViewBuilder::Life(1), .loads = {load}}).ok());
    return Planned(b);
  };
  CHECK(planned(299, 3).empty());
  CHECK(planned(9000, 1).empty());
  CHECK(planned(9000, 3) == "10: let store 3 lead;");
  CHECK(planned(300, 3) == "10: let store 3 lead;");
  CHECK(planned(9000, 4) == "10: split at the given keys;");
}

TEST_CASE("load: a busy store attracts no leaders for its Redis clients, and does not take back what it gave away") {
  ViewBuilder b(3, kWithoutBalance);
  b.Store(1).Store(2).Store(3);
  AddRange(b, 10, 'a', 'm', {1, 2, 3}, 1);
  AddRange(b, 11, 'm', 'z', {1, 2, 3}, 1);
  const auto planned = [&b](uint64_t per_second, uint64_t second_leader) {
    for (const auto& [region, leader] : {std::pair<uint64_t, uint64_t>{10, 1}, {11, second_leader}}) {
      const RegionLoad load{.region = RegionId(region), .version = 2, .per_second = per_second, .origin = StoreId(1)};
      REQUIRE(b.view.HearStore({.life = ViewBuilder::Life(leader), .loads = {load}}).ok());
    }
    return Planned(b);
  };
  CHECK(planned(1400, 1).empty());
  CHECK(planned(2000, 1) == "10: let store 2 lead;");
  b.report.leader = PeerId(2);
  b.Say();
  CHECK(planned(2000, 2).empty());
  CHECK(planned(1300, 2).empty());
  CHECK(planned(1100, 2) == "11: let store 1 lead;");
}

TEST_CASE("load: a hot region is split, its parts are spread, and then nothing moves") {
  ViewBuilder b(3, kWithoutBalance);
  b.Store(1).Store(2).Store(3);
  AddRange(b, 10, 'a', 'm', {1, 2, 3}, 1);
  AddRange(b, 11, 'm', 'z', {1, 2, 3}, 1);
  ReportLoad(b, 1, 10, 2999, 'f');
  CHECK(Planned(b).empty());
  ReportLoad(b, 1, 10, 9000, 'f');
  CHECK(Planned(b) == "10: split at the given keys;");
  ReportLoad(b, 1, 10, 2500, 'f');
  ReportLoad(b, 1, 11, 2400, 'q');
  CHECK(Planned(b) == "10: let store 2 lead;");
  b.report.leader = PeerId(2);
  b.Say();
  CHECK(Planned(b).empty());
}

TEST_CASE("merges: only small neighbours that have been cold, on the same stores, in a finalized cluster") {
  ViewBuilder b(3, kWithoutBalance);
  b.Store(1).Store(2).Store(3).Store(4);
  AddRange(b, 10, 'a', 'f', {1, 2, 3}, 1);
  AddRange(b, 11, 'f', 'm', {1, 2, 3}, 1);
  AddRange(b, 12, 'm', 'q', {1, 2, 4}, 1);
  AddRange(b, 13, 'q', 't', {1, 2, 3}, 30);
  AddRange(b, 14, 't', 'w', {1, 2, 3}, 30);
  AddRange(b, 15, 'w', 'z', {1, 2, 3}, 30);
  CHECK(RequestMerge(b.view, RegionId(10)).code() == StatusCode::kConflict);
  CHECK(DecideSettings(b.state, {{"adapt_raw", "true"}}).code() == StatusCode::kConflict);
  Finalize(b, {.merge_after = seconds(60)});
  b.Silence(seconds(59), {1, 2, 3, 4});
  CHECK(Planned(b).empty());
  b.Silence(seconds(1), {1, 2, 3, 4});
  const std::string move = "12: add a learner on store 3, promote store 3 instead of store 4, remove store 4;";
  CHECK(Planned(b) == "11: absorb the region before it;" + move);
  ReportLoad(b, 1, 10, 300, 'b');
  CHECK(Planned(b).find("absorb") == std::string::npos);
}

TEST_CASE("merges: a larger split size starts none") {
  for (const uint64_t split_mib : {96, 512, 4096}) {
    for (const uint64_t neighbour_mib : {62, 63}) {
      ViewBuilder b(3, kWithoutBalance);
      b.view.set_split_bytes(split_mib << 20);
      b.Store(1).Store(2).Store(3);
      AddRange(b, 10, 'a', 'f', {1, 2, 3}, 10);
      AddRange(b, 11, 'f', 'm', {1, 2, 3}, neighbour_mib);
      Finalize(b, {.merge_after = seconds(60)});
      b.Silence(seconds(60), {1, 2, 3});
      CHECK(Planned(b) == (neighbour_mib == 62 ? "11: absorb the region before it;" : ""));
    }
  }
}

/// One machine with so many shards and no replication. Store 1 is the first shard.
void AddShards(ViewBuilder& b, uint64_t count) {
  for (uint64_t id = 1; id <= count; ++id) b.Store(id, "here").Label(id, kShardLabel, std::to_string(id - 1));
}

TEST_CASE("load: few requests that fill an event loop are spread, but only to an idle shard") {
  const auto planned = [](ViewBuilder& b, bool is_full, uint64_t origin = 0) {
    const RegionLoad load{.region = RegionId(10),
                          .version = 2,
                          .per_second = 100,
                          .split_key = PolicyKey('f'),
                          .origin = StoreId(origin)};
    REQUIRE(b.view.HearStore({.life = ViewBuilder::Life(1), .loads = {load}, .loop_full = is_full}).ok());
    return Planned(b);
  };
  ViewBuilder sharded(1, kWithoutBalance);
  AddShards(sharded, 2);
  AddRange(sharded, 10, 'a', 'm', {1}, 1);
  CHECK(planned(sharded, false).empty());
  CHECK(planned(sharded, true) == "10: split at the given keys;");
  CHECK(planned(sharded, true, 1).empty());
  ViewBuilder plain(1, kWithoutBalance);
  plain.Store(1, "a").Store(2, "b");
  AddRange(plain, 10, 'a', 'm', {1}, 1);
  CHECK(planned(plain, true).empty());
}

TEST_CASE("load: a busy range is split until the last of eight shards leads a part") {
  ViewBuilder b(1, kWithoutBalance);
  AddShards(b, 8);
  const auto add_part = [&b](uint64_t store) {
    const auto begin = static_cast<char>('a' + 2 * store);
    AddRange(b, 10 + store, begin, static_cast<char>(begin + 2), {store}, 1);
    ReportLoad(b, store, 10 + store, 9000, static_cast<char>(begin + 1));
  };
  for (uint64_t store = 1; store < 8; ++store) add_part(store);
  CHECK(Planned(b).find("split at the given keys") != std::string::npos);
  add_part(8);
  CHECK(Planned(b).empty());
}

}  // namespace
TEST_CASE("merges: one that did not last is repeated ever more rarely") {
  ViewBuilder b(3, kWithoutBalance);
  b.Store(1).Store(2).Store(3);
  AddRange(b, 10, 'a', 'f', {1, 2, 3}, 1);
  AddRange(b, 11, 'f', 'm', {1, 2, 3}, 1);
  Finalize(b, {.merge_after = seconds(2)});
  for (const seconds pause : {seconds(10), seconds(40), seconds(160)}) {
    b.view.activity().NoteMerge(RegionId(11), PolicyKey('a'), seconds(2));
    b.Silence(pause - seconds(1), {1, 2, 3});
    CHECK(Planned(b).empty());
    b.Silence(seconds(1), {1, 2, 3});
    CHECK(Planned(b) == "11: absorb the region before it;");
  }
}

}  // namespace orrery
