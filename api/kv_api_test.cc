#include "api/kv_api.h"

#include <doctest/doctest.h>

#include "runtime/base/random.h"

namespace orrery {
namespace {

Bytes SomeMessage() {
  const std::vector<SplitPoint> points = {{"g", RegionId(7)}, {"m", RegionId(8)}};
  return Encode(SplitRequest{.region = RegionId(4), .points = points});
}

TEST_CASE("KvApi: messages decode wherever they start in memory") {
  const Bytes encoded = SomeMessage();
  for (size_t shift = 0; shift < 9; ++shift) {
    const Bytes shifted = Bytes(shift, 'x') + encoded;
    CHECK(Decode<SplitRequest>(ByteView(shifted).substr(shift)).ok());
  }
}

TEST_CASE("KvApi: every cut and many flips of a message are refused or decoded, never a crash") {
  const Bytes encoded = SomeMessage();
  int refused = 0;
  for (size_t cut = 0; cut < encoded.size(); ++cut) {
    refused += Decode<SplitRequest>(ByteView(encoded).substr(0, cut)).ok() ? 0 : 1;
  }
  CHECK(refused > 0);
  Random random(1);
  for (int i = 0; i < 2000; ++i) {
    Bytes damaged = encoded;
    const uint64_t at = random.Below(damaged.size());
    damaged[at] = static_cast<char>(random.NextU64());
    const auto decoded = Decode<SplitRequest>(damaged);
    if (!decoded.ok()) CHECK(decoded.code() == StatusCode::kCorruption);
  }
  CHECK(Decode<SplitRequest>("").code() == StatusCode::kCorruption);
}

TEST_CASE("KvApi: messages survive the wire") {
  const std::vector<Member> members = {Member{.store = StoreId(1),
                                              .incarnation = Incarnation(11),
                                              .peer = PeerId(3),
                                              .role = MemberRole::kVoter,
                                              .address = "127.0.0.1:1"}};
  CHECK(Decode<ErrorDetail>(Encode(ErrorDetail{.leader_store = StoreId(2), .leader_address = "h:1"}))->leader_address ==
        "h:1");
  const std::vector<KnownRegion> regions = {
      {.region = {.id = RegionId(4), .epoch = {2, 3}, .begin = "b", .end = "c", .members = {}},
       .leader = StoreId(9),
       .leader_address = "h:9"}};
  CHECK(Decode<ErrorDetail>(Encode(ErrorDetail{.regions = regions}))->regions == regions);
  const RegionsResponse told{.regions = regions, .stores = {{StoreId(3), "h:3"}}, .clock_ms = 5};
  CHECK(Decode<RegionsResponse>(Encode(told))->regions == regions);
  CHECK(Decode<RegionsResponse>(Encode(told))->stores == told.stores);
  const std::vector<SplitPoint> points = {{"g", RegionId(7)}, {"m", RegionId(8)}};
  CHECK(Decode<SplitRequest>(Encode(SplitRequest{.region = RegionId(4), .points = points}))->points == points);
  CHECK(Decode<IdentifyResponse>(Encode(IdentifyResponse{.members = members}))->members == members);
  CHECK(Decode<InitialiseRequest>(Encode(InitialiseRequest{.members = members}))->members == members);
  CHECK(Decode<MembersResponse>(Encode(MembersResponse{.members = members, .joint = true}))->joint);
  const auto change = Decode<ChangeMembersRequest>(
      Encode(ChangeMembersRequest{.add = members, .remove = {StoreId(4)}, .as_of = LogIndex(9)}));
  CHECK(change->remove == std::vector<StoreId>{StoreId(4)});
  CHECK(change->as_of == LogIndex(9));
  const auto checksum = Decode<ChecksumResponse>(
      Encode(ChecksumResponse{.applied = LogIndex(5), .checksum = 6, .pairs = 7, .pairs_checksum = 8}));
  CHECK(checksum->pairs == 7);
  CHECK(checksum->pairs_checksum == 8);
  const auto status = Decode<StatusResponse>(Encode(StatusResponse{.role = PeerRole::kLeader,
                                                                   .members = members,
                                                                   .counters = {{"fsyncs", 3}},
                                                                   .stuck = {{StoreId(2), LogIndex(5), 77}}}));
  CHECK(status->role == PeerRole::kLeader);
  CHECK(status->counters[0].value == 3);
  CHECK(status->stuck.at(0).store == StoreId(2));
  CHECK(status->stuck.at(0).match == LogIndex(5));
  CHECK(status->stuck.at(0).idle_ms == 77);
}

TEST_CASE("KvApi: a role nobody knows is refused") {
  const Bytes encoded = Encode(IdentifyResponse{.members = {Member{.role = static_cast<MemberRole>(9)}}});
  CHECK(Decode<IdentifyResponse>(encoded).code() == StatusCode::kCorruption);
}

}  // namespace
}  // namespace orrery
