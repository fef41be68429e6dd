#include "raft/region/log/entry.h"

#include <doctest/doctest.h>

#include "raft/region/log/region_command.h"

namespace orrery {
namespace {

Bytes Encode(uint64_t version, const std::vector<Bytes>& commands) {
  Bytes entry(EntrySize(version, commands), '\0');
  EncodeEntryTo(version, commands, entry.data());
  return entry;
}

TEST_CASE("Entry: the bytes are frozen") {
  CHECK(Encode(300, {"ab", ""}) == Bytes("\x02\xac\x02\x02\x02"
                                         "ab\x00",
                                         8));
}

TEST_CASE("Entry: commands come back in order, with the version they were made for") {
  const Bytes entry = Encode(7, {"one", "", "three"});
  EntryReader reader(entry);
  CHECK(reader.region_version() == 7);
  CHECK(reader.count() == 3);
  std::vector<Bytes> commands;
  while (reader.Next()) commands.emplace_back(reader.command());
  CHECK(reader.status().ok());
  CHECK(commands == std::vector<Bytes>{"one", "", "three"});
}

TEST_CASE("Entry: an empty payload has no commands, a damaged one is corruption") {
  EntryReader empty((ByteView()));
  CHECK(!empty.Next());
  CHECK(empty.status().ok());
  const Bytes entry = Encode(7, {"one", "two"});
  for (size_t size = 1; size < entry.size(); ++size) {
    EntryReader reader(ByteView(entry).substr(0, size));
    while (reader.Next()) {
    }
    CHECK(reader.status().code() == StatusCode::kCorruption);
  }
  const Bytes longer = entry + "x";
  EntryReader reader(longer);
  while (reader.Next()) {
  }
  CHECK(reader.status().code() == StatusCode::kCorruption);
}

TEST_CASE("Region command: every kind comes back; the bytes of a split are frozen") {
  const RegionCommand split{
      .kind = RegionCommandKind::kSplit, .version = 3, .parts = {{RegionId(9), "m"}, {RegionId(10), "t"}}};
  CHECK(EncodeRegionCommand(split) == Bytes("\x01\x04\x03\x02\x09\x01m\x0a\x01t", 10));
  const RegionCommand commands[] = {split,
                                    {.kind = RegionCommandKind::kHashState},
                                    {.kind = RegionCommandKind::kVerifyHash, .index = LogIndex(5), .hash = 77},
                                    {.kind = RegionCommandKind::kCompactLog, .index = LogIndex(5)}};
  for (const RegionCommand& command : commands) {
    const Result<RegionCommand> decoded = DecodeRegionCommand(EncodeRegionCommand(command));
    REQUIRE(decoded.ok());
    CHECK(decoded.value() == command);
  }
  CHECK(DecodeRegionCommand("\x01\x63").code() == StatusCode::kCorruption);
  CHECK(DecodeRegionCommand("\x02\x01").code() == StatusCode::kVersionMismatch);
}

}  // namespace
}  // namespace orrery
