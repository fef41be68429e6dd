#include <doctest/doctest.h>

#include <fstream>
#include <map>
#include <sstream>

#include "api/backup_rows.h"
#include "client/backup/layers.h"
#include "runtime/base/random.h"

namespace orrery::backup {
namespace {

constexpr char kFullId[] = "20261226-183728-123-9f3a";
constexpr char kLaterId[] = "20261227-000000-000-0001";

Bytes BlockOf(const std::map<Bytes, Bytes>& pairs) {
  Bytes block;
  for (const auto& [key, value] : pairs) {
    AppendBackupRow({.key = key, .value = value, .expires_ms = value.size() == 2 ? 5000U : 0U}, block);
  }
  return block;
}

Manifest Example() {
  Manifest manifest{.id = kLaterId, .parent = kFullId, .source = "7", .taken_ms = 99, .at = Timestamp(1234)};
  manifest.scope = {{.begin = "r", .end = "s"}};
  manifest.keyspaces = {{0, "DEFAULT"}, {3, "shop"}};
  manifest.access = "users";
  Segment segment = Summarize({.begin = "r", .end = "rz"}, BlockOf({{"ra", "1"}, {"rb", "22"}})).value();
  segment.layers = {{.backup = kFullId, .digest = {.high = 1, .low = 2}, .bytes = 30, .stored_bytes = 20},
                    {.backup = kLaterId, .digest = {.high = 3, .low = 4}, .bytes = 6, .stored_bytes = 15}};
  manifest.segments = {segment};
  manifest.saved_ms = 100;
  manifest.cut = 5;
  manifest.pins = {{.range = {.begin = "r", .end = "s"}, .store = 2, .pin = 9}};
  manifest.outdated = {{.range = {.begin = "rz", .end = "s"}}};
  return manifest;
}

TEST_CASE("backup format: rows, digests and the manifest are frozen") {
  CHECK(BlockOf({{"a", "1"}, {"b", "22"}}) ==
        "\1\1a\1"
        "1"
        "\x89\x27\1b\2"
        "22");
  std::ostringstream golden;
  golden << std::ifstream("client/backup/fuzz/corpus_manifest/example", std::ios::binary).rdbuf();
  CHECK(EncodeManifest(Example()) == golden.str());
  CHECK(DecodeManifest(golden.str()).value() == Example());
  CHECK(Example().Needs() == std::set<std::string>{kFullId});
}

TEST_CASE("backup format: etcd's keys follow the fields of format 1") {
  Manifest manifest = Example();
  Bytes expected = EncodeManifest(manifest);
  expected.resize(expected.size() - 4);
  expected[8] = 2;
  expected += "\2\1k\2vv\1l\1w";
  Encoder(expected).Fixed32(Crc32c(expected));
  manifest.etcd_keys = {{"k", "vv"}, {"l", "w"}};
  CHECK(EncodeManifest(manifest) == expected);
  CHECK(DecodeManifest(expected).value() == manifest);
}

TEST_CASE("backup format: a history and an era make format 3, which ends with them") {
  Manifest manifest = Example();
  Bytes expected = EncodeManifest(manifest);
  expected.resize(expected.size() - 4);
  expected[8] = 3;
  Encoder(expected).Varint(0).Fixed64(5).Fixed64(6).Fixed32(7);
  Encoder(expected).Fixed32(Crc32c(expected));
  manifest.history = 5;
  manifest.era = 6;
  manifest.keyspaces_below = 7;
  CHECK(EncodeManifest(manifest) == expected);
  CHECK(DecodeManifest(expected).value() == manifest);
}

TEST_CASE("backup format: the numbers of deleted keyspaces make format 4, in which the highest number means nothing") {
  Manifest manifest = Example();
  manifest.era = 6;
  manifest.keyspaces = {{0, "DEFAULT"}, {7, "counted"}, {kDrawnKeyspaceMin, "drawn"}};
  CHECK(manifest.KeyspacesBelow() == 8);
  Bytes expected = EncodeManifest(manifest);
  expected.resize(expected.size() - 4);
  expected[8] = 4;
  Encoder(expected).Varint(2).Fixed32(3).Fixed32(900'000);
  Encoder(expected).Fixed32(Crc32c(expected));
  manifest.deleted_keyspaces = {3, 900'000};
  CHECK(EncodeManifest(manifest) == expected);
  CHECK(DecodeManifest(expected).value() == manifest);
  CHECK(manifest.KeyspacesBelow() == 1);
}

TEST_CASE("backup format: every truncation and every flipped byte of a manifest is refused") {
  const Bytes whole = EncodeManifest(Example());
  for (size_t at = 0; at < whole.size(); ++at) {
    CHECK(DecodeManifest(whole.substr(0, at)).code() == StatusCode::kCorruption);
    Bytes flipped = whole;
    flipped[at] ^= 0x10;
    CHECK(DecodeManifest(flipped).code() == StatusCode::kCorruption);
  }
}

TEST_CASE("backup format: a manifest cannot name an object outside of a backup") {
  Manifest manifest = Example();
  manifest.segments[0].layers[0].backup = "../../../../../../../etc";
  CHECK(DecodeManifest(EncodeManifest(manifest)).code() == StatusCode::kCorruption);
}

TEST_CASE("backup format: a later format is told from damage") {
  Bytes later = EncodeManifest(Example());
  later.resize(later.size() - 4);
  later[8] = 5;
  Encoder(later).Fixed32(Crc32c(later));
  CHECK(DecodeManifest(later).code() == StatusCode::kVersionMismatch);
}

TEST_CASE("backup format: ids carry their time") {
  CHECK(MakeBackupId(1'798'310'248'123, 0x9f3a) == kFullId);
  CHECK(TimeOfBackupId(kFullId) == 1'798'310'248'123);
  for (const char* wrong : {"", "20261326-183728-123-9f3a", "20261226-183768-123-9f3a", "20261226/183728-123-9f3a"}) {
    CHECK(!TimeOfBackupId(wrong));
  }
}

TEST_CASE("backup layers: a difference turns one state into the next, and holds only what differs") {
  Random random(1);
  std::map<Bytes, Bytes> state;
  for (int round = 0; round < 200; ++round) {
    const Bytes before = BlockOf(state);
    const uint64_t changes = random.Below(4);
    for (uint64_t i = 0; i < changes; ++i) {
      const Bytes key = std::to_string(random.Below(30));
      if (random.Chance(0.3)) {
        state.erase(key);
      } else {
        state[key] = Bytes(random.Below(4), 'v');
      }
    }
    const Bytes layer = Difference(before, BlockOf(state)).value();
    CHECK(ApplyLayer(before, layer).value() == BlockOf(state));
    uint64_t rows = 0;
    for (BackupRowReader reader(layer); reader.Next();) ++rows;
    CHECK(rows <= changes);
  }
}

TEST_CASE("backup layers: rows out of order or out of range are no segment") {
  const KeySpan range{.begin = "a", .end = "c"};
  CHECK(Summarize(range, BlockOf({{"a", ""}, {"b", ""}}))->last_key == "b");
  CHECK(!Summarize(range, BlockOf({{"b", ""}}) + BlockOf({{"a", ""}})).ok());
  CHECK(!Summarize(range, BlockOf({{"c", ""}})).ok());
  CHECK(!Summarize(range, BlockOf({{"a", "xyz"}}).substr(0, 5)).ok());
}

}  // namespace
}  // namespace orrery::backup
