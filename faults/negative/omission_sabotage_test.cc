// The checks of routing, shards and permitted streams fail both for what is missing and for what is extra.

#include <doctest/doctest.h>

#include <functional>
#include <string>
#include <vector>

#include "api/methods.h"
#include "api/pd/pd_admin_api.h"
#include "api/pd/pd_api.h"
#include "faults/negative/sabotaged_run.h"

namespace orrery::faults {
namespace {

Sabotage EditOverviews(const std::function<void(std::vector<RegionOverview>&)>& edit) {
  return {.reply = [edit](RpcMethod method, RpcReply& reply) {
    if (method != PdMethod::kOverview || !reply.ok()) return;
    PdOverview overview = DecodePd<PdOverview>(reply.payload).value();
    if (!overview.regions.empty()) edit(overview.regions);
    reply.payload = EncodePd(overview);
  }};
}

TEST_CASE("Sabotage: the placement driver forgets a region") {
  int answers = 0;
  const auto forget = [&answers](std::vector<RegionOverview>& regions) {
    if (++answers % 2 == 0) regions.pop_back();
  };
  CHECK(ViolationUnder({.workload = "routing", .pause = milliseconds(200)}, EditOverviews(forget)) == "wrong-region");
}

TEST_CASE("Sabotage: a region ends with a shard too few or too many, or a move is acknowledged but not ordered") {
  const SabotagedRun run{.workload = "shards", .clients = 1, .operations = 4, .pause = seconds(1)};
  // Stores 1 to 3 are the first shards of the three machines, and store 4 is the second one of the first.
  const auto place_on = [](const std::vector<uint64_t>& stores) {
    return EditOverviews([stores](std::vector<RegionOverview>& regions) {
      std::vector<RegionMember>& members = regions.back().region.members;
      members.resize(stores.size(), members.front());
      for (size_t i = 0; i < stores.size(); ++i) members[i].life.store = StoreId(stores[i]);
    });
  };
  CHECK(ViolationUnder(run, place_on({1, 2})) == "mismatched-shards");
  CHECK(ViolationUnder(run, place_on({1, 2, 3, 4})) == "mismatched-shards");
  const auto pretend = [](RpcMethod& method, Bytes& payload) {
    if (method != PdMethod::kChangeRegion) return;
    method = RpcOwnMethod::kEcho;
    payload = EncodePd(uint64_t{1000});
  };
  CHECK(ViolationUnder(run, {.request = pretend}) == "mismatched-shards");
}

TEST_CASE("Sabotage: the check of shards waits for a long balancing, but not for moves back and forth") {
  // For 100 s one region is always in the middle of a move, while `arrivals` different ones reach their places.
  const auto balance = [](uint64_t arrivals) {
    uint64_t looks = 0;
    const auto edit = [&](std::vector<RegionOverview>& regions) {
      if (++looks > 200) return;
      regions.front().region.id = RegionId(9000 + looks % arrivals);
      regions.back().region.members.push_back(regions.back().region.members.front());
    };
    return ViolationUnder({.workload = "shards", .clients = 1, .operations = 1}, EditOverviews(edit));
  };
  CHECK(balance(200) == "holds");
  CHECK(balance(2) == "mismatched-shards");
}

/// The first client only advances the rounds, and the last one listens. Only some rounds draw the role and the write
/// that a sabotage needs, so other timings are tried until one run does not pass.
std::string ViolationInRounds(const Sabotage& sabotage) {
  SabotagedRun run{.workload = "access", .kinds = {OperationKind::kWriteGroup}, .clients = 4, .operations = 24};
  for (const int pause_ms : {500, 700, 200, 400, 600}) {
    run.pause = milliseconds(pause_ms);
    if (std::string violation = ViolationUnder(run, sabotage); violation != "holds") return violation;
  }
  return "holds";
}

void GarblePermittedText(Bytes& bytes) {
  const size_t at = bytes.find("permitted");
  if (at != Bytes::npos) bytes[at] = 'P';
}

TEST_CASE("Sabotage: a permitted stream leaves out a write") {
  const auto in_redis = [](RedisWords& words) {
    for (Bytes& word : words) GarblePermittedText(word);
  };
  CHECK(ViolationInRounds({.command = in_redis}) == "outside-grant");
  const auto in_feeds = [](RpcMethod method, RpcReply& reply) {
    if (method == StoreMethod::kChanges) GarblePermittedText(reply.payload);
  };
  CHECK(ViolationInRounds({.reply = in_feeds}) == "outside-grant");
}

TEST_CASE("Sabotage: a permitted stream is refused, or one that is not permitted delivers") {
  const auto subscribe_elsewhere = [](RedisWords& words) {
    if (words == RedisWords{"SUBSCRIBE", "streams/channel"}) words.back() = "forbidden";
  };
  CHECK(ViolationInRounds({.command = subscribe_elsewhere}) == "outside-grant");
  const auto widen = [](RedisWords& words) {
    if (words == RedisWords{"MONITOR"}) words = {"SUBSCRIBE", "streams/channel"};
  };
  CHECK(ViolationInRounds({.command = widen}) == "outside-grant");
}

}  // namespace
}  // namespace orrery::faults
