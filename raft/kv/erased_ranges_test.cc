#include "raft/kv/erased_ranges.h"

#include <doctest/doctest.h>

#include "raft/kv/command.h"
#include "runtime/base/random.h"

namespace orrery {
namespace {

ErasedRange ErasedLetters(char first, char behind, uint64_t at) {
  return {.keys = {.begin = Bytes(1, first), .end = Bytes(1, behind)}, .at = Timestamp(at)};
}

TEST_CASE("Erased ranges: whatever was added stays covered, in bounded space") {
  Random random(1);
  ErasedRanges all;
  std::vector<ErasedRange> added;
  for (uint64_t at = 1; at <= 60; ++at) {
    const auto first = static_cast<char>(random.Below(120));
    all.Add(added.emplace_back(ErasedLetters(first, static_cast<char>(first + 1 + random.Below(2)), at)));
    CHECK(all.ranges().size() <= ErasedRanges::kRangesMax);
    CHECK(ErasedRanges::Decode(all.Encode()).value() == all);
    for (const ErasedRange& range : added) {
      const ErasedRange* const found = all.FirstAfter(range.keys, range.at.Previous());
      REQUIRE(found != nullptr);
      CHECK((found->keys.begin <= range.keys.begin && range.keys.end <= found->keys.end));
    }
  }
  CHECK(all.ranges().size() == ErasedRanges::kRangesMax);
}

TEST_CASE("Erased ranges: a feed that has passed one is not told, and the safe point drops it") {
  ErasedRanges all;
  all.Add(ErasedLetters('b', 'd', 10));
  all.Add(ErasedLetters('f', 'h', 20));
  CHECK(all.FirstAfter({"a", "z"}, Timestamp(10))->at == Timestamp(20));
  CHECK(all.FirstAfter({"d", "f"}, Timestamp(1)) == nullptr);
  all.DropUpTo(Timestamp(10));
  CHECK(all.Encode() ==
        "\x01"
        "f"
        "\x01"
        "h"
        "\x14");
  all.KeepWithin("h", "");
  CHECK(all.ranges().empty());
}

TEST_CASE("Erased ranges: the command keeps its format") {
  const std::vector<RowChange> rows = {{.family = ColumnFamily::kLock, .key = "c", .value = std::nullopt}};
  const Bytes bytes = EncodeErasure(rows, ErasedLetters('b', 'd', 10));
  CHECK(bytes.substr(0, 4) == "\x01\x01\x04\x01");
  CHECK(bytes.substr(5) ==
        "\x01"
        "c"
        "\x01"
        "b"
        "\x01"
        "d"
        "\x0a");
  DataCommand command;
  REQUIRE(DecodeDataCommand(bytes, command).ok());
  CHECK(command.erased == ErasedLetters('b', 'd', 10));
  CHECK(DecodeDataCommand(bytes.substr(0, bytes.size() - 1), command).code() == StatusCode::kCorruption);
}

}  // namespace
}  // namespace orrery
