#include "pd/state/records.h"

#include <doctest/doctest.h>

#include "pd/state/command.h"
#include "runtime/base/hex.h"
#include "runtime/base/random.h"

using namespace orrery;

namespace {

Region SomeRegion() {
  return Region{.id = RegionId(1001),
                .epoch = {.version = 3, .conf_version = 2},
                .begin = "b",
                .end = "d",
                .members = {{.peer = PeerId(1), .life = {StoreId(4), Incarnation(9)}},
                            {.peer = PeerId(2), .life = {StoreId(5), Incarnation(8)}, .learner = true}}};
}

/// One of each kind, in the order of their names.
std::vector<PdRecord> OneOfEach() {
  return {ClusterFacts{.cluster = ClusterId(7), .replicas = 3, .founding = {SomeRegion()}},
          GcSafePoint{Timestamp(300)},
          IdsBelow{2000},
          KeyspaceRecord{.name = "ks", .id = 300},
          PdConfig(),
          SomeRegion(),
          StoreRecord{.life = {StoreId(4), Incarnation(9)},
                      .state = StoreState::kDraining,
                      .address = "h:1",
                      .doors = {{"grpc", "h:2"}},
                      .labels = {{"zone", "z"}},
                      .past = {Incarnation(1)}},
          TimestampsBelow{1000},
          ServiceSafePoint{.service = "br", .safe_point = Timestamp(300), .expires_ms = 5}};
}

}  // namespace

// Stored in rows and in the log: a difference here needs a new version number, not a new expectation.
TEST_CASE("PD records: golden bytes") {
  const std::vector<std::pair<std::string, std::string>> golden = {
      {"63",
       "010703"
       "01"
       "e90703020162"
       "0164"
       "02"
       "01040900000000000000"
       "00"
       "02050800000000000000"
       "01"},
      {"67", "01ac02"},
      {"69", "01d00f"},
      {"6b6b73", "01026b73ac02"},
      {"6f",
       "0103"
       "047a6f6e65"
       "047261636b"
       "04686f7374"
       "14"
       "880e"
       "04"
       "10"
       "55"
       "0101"},
      {"7200000000000003e9",
       "01e90703020162"
       "0164"
       "02"
       "01040900000000000000"
       "00"
       "02050800000000000000"
       "01"},
      {"730000000000000004",
       "01040900000000000000"
       "02"
       "03683a31"
       "01"
       "0467727063"
       "03683a32"
       "01"
       "047a6f6e65"
       "017a"
       "01"
       "0100000000000000"},
      {"74", "01e807"},
      {"766272",
       "01026272"
       "ac02"
       "05"},
  };
  const std::vector<PdRecord> records = OneOfEach();
  REQUIRE(records.size() == golden.size());
  for (size_t i = 0; i < records.size(); ++i) {
    CAPTURE(i);
    CHECK(Hex(RecordName(records[i])) == golden[i].first);
    CHECK(Hex(EncodeRecord(records[i])) == golden[i].second);
  }
  CHECK(Hex(EncodePdCommand({.records = {IdsBelow{2000}}})) ==
        "010001"
        "0169"
        "0301d00f");
  CHECK(Hex(EncodePdCommand({.decided_on = LogIndex(8), .records = {}})) == "010900");
}

TEST_CASE("PD records: what is encoded is read back") {
  for (const PdRecord& record : OneOfEach()) {
    const Result<PdRecord> decoded = DecodeRecord(RecordName(record), EncodeRecord(record));
    REQUIRE(decoded.ok());
    CHECK(decoded.value() == record);
  }
  const PdCommand command{.decided_on = LogIndex(0), .records = OneOfEach()};
  const Result<PdCommand> decoded = DecodePdCommand(EncodePdCommand(command));
  REQUIRE(decoded.ok());
  CHECK(decoded.value() == command);
}

TEST_CASE("PD records: damaged commands are refused, never misread beyond their end") {
  const Bytes bytes = EncodePdCommand({.decided_on = LogIndex(3), .records = OneOfEach()});
  for (size_t size = 0; size < bytes.size(); ++size) CHECK(!DecodePdCommand(ByteView(bytes).substr(0, size)).ok());
  Random random(5);
  for (int round = 0; round < 3000; ++round) {
    Bytes damaged = bytes;
    const uint64_t at = random.Below(damaged.size());
    damaged[at] = static_cast<char>(random.NextU64());
    DecodePdCommand(damaged).status().IgnoreError();
  }
  CHECK(DecodePdCommand("\x02").code() == StatusCode::kVersionMismatch);
}

TEST_CASE("PD records: a region without keys, and the placement driver's own, are no regions") {
  Region region = SomeRegion();
  region.end = region.begin;
  CHECK(DecodeRecord(RecordName(region), EncodeRecord(region)).code() == StatusCode::kCorruption);
  region = SomeRegion();
  region.id = kPdRegion;
  CHECK(DecodeRecord(RecordName(region), EncodeRecord(region)).code() == StatusCode::kCorruption);
}

TEST_CASE("PD records: what replaces must say what it was decided on") {
  Bytes bytes = EncodePdCommand({.decided_on = LogIndex(0), .records = {GcSafePoint{Timestamp(300)}}});
  CHECK(DecodePdCommand(bytes).ok());
  bytes[1] = 0;  // Decided on nothing.
  CHECK(DecodePdCommand(bytes).code() == StatusCode::kCorruption);
}

TEST_CASE("PD records: golden bytes of cluster version 5") {
  const SettingMap settings = {{"tls", {"true", true}}};
  const ProcessRecord process{
      .life = {StoreId(4), Incarnation(9)}, .origin = {StoreOrigin::Kind::kShard, StoreId(1)}, .settings = settings};
  const std::vector<std::pair<PdRecord, std::string>> golden = {
      {process, "6d0000000000000004 0104090000000000000002010103746c73047472756501"},
      {SettingsRecord{settings}, "6e 010103746c73047472756501"}};
  for (const auto& [record, bytes] : golden) {
    CHECK(Hex(RecordName(record)) + " " + Hex(EncodeRecord(record)) == bytes);
    CHECK(DecodeRecord(RecordName(record), EncodeRecord(record)).value() == record);
  }
}
