#include "raft/kv/command.h"

#include <doctest/doctest.h>
#include "runtime/base/hex.h"

using namespace orrery;

namespace {

const WriteId kId{.session = {.opened_ms = 300, .random = 0x0102030405060708}, .number = 7, .lowest_unanswered = 5};
const std::vector<RowChange> kRows = {{.key = "a", .value = "vv"}, {.key = "b", .value = std::nullopt}};

}  // namespace

// On-disk and wire formats: a difference here needs a new version number, not a new expectation.
TEST_CASE("Data commands: golden bytes") {
  CHECK(Hex(EncodeWrite(kId, kRows)) ==
        "0101"
        "01ac0208070605040302010702"
        "02"
        "04016102"
        "7676"
        "050162");
  CHECK(Hex(EncodeWrite(WriteId(), kRows)) ==
        "0101"
        "00"
        "02"
        "04016102"
        "7676"
        "050162");
  CHECK(Hex(EncodeFailedComparison(kId)) ==
        "0101"
        "03ac0208070605040302010702"
        "00");
  CHECK(Hex(EncodeClock(300)) == "0102ac02");
  CHECK(Hex(EncodeGarbage({.safe = Timestamp(300), .removed = Timestamp(7)})) == "0103ac0207");
}

TEST_CASE("Data commands: what is encoded is read back") {
  DataCommand command;
  const Bytes write = EncodeWrite(kId, kRows);
  REQUIRE(DecodeDataCommand(write, command).ok());
  CHECK(command.id == kId);
  CHECK(!command.comparison_failed);
  REQUIRE(command.rows.size() == 2);
  CHECK(command.rows[0].value == "vv");
  CHECK(command.rows[1].key == "b");
  CHECK(!command.rows[1].value);

  const Bytes failed = EncodeFailedComparison(kId);
  REQUIRE(DecodeDataCommand(failed, command).ok());
  CHECK(command.comparison_failed);
  CHECK(command.rows.empty());

  const Bytes clock = EncodeClock(1234567890123);
  REQUIRE(DecodeDataCommand(clock, command).ok());
  CHECK(command.kind == DataCommandKind::kClock);
  CHECK(command.clock_ms == 1234567890123);
  CHECK(!command.id.named());
}

TEST_CASE("Data commands: damaged ones are refused") {
  DataCommand command;
  for (const Bytes& whole : {EncodeWrite(kId, kRows), EncodeFailedComparison(kId), EncodeClock(300)}) {
    for (size_t size = 0; size < whole.size(); ++size) {
      CAPTURE(size);
      CHECK(DecodeDataCommand(ByteView(whole).substr(0, size), command).code() == StatusCode::kCorruption);
    }
    CHECK(DecodeDataCommand(whole + "x", command).code() == StatusCode::kCorruption);
  }
  CHECK(DecodeDataCommand("\x02\x01", command).code() == StatusCode::kVersionMismatch);
  const auto unnamed = [&](Bytes body) { return DecodeDataCommand(Bytes("\x01\x01\x00", 3) + body, command).code(); };
  CHECK(unnamed(Bytes("\x01\x00\x01k\x00", 5)) == StatusCode::kCorruption);  // A row of the store's own.
  CHECK(unnamed("\xff\xff\xff\xff\x0f") == StatusCode::kCorruption);         // Four thousand million rows.
  CHECK(DecodeDataCommand(Bytes("\x01\x01\x02\x00", 4), command).code() == StatusCode::kCorruption);  // Closes nothing.
}

TEST_CASE("Names of writes: a number must be remembered as long as anybody awaits its answer") {
  const auto check = [](uint64_t number, uint64_t lowest) {
    return CheckWriteId({.number = number, .lowest_unanswered = lowest}).code();
  };
  CHECK(check(0, 0) == StatusCode::kOk);
  CHECK(check(256, 1) == StatusCode::kOk);
  CHECK(check(257, 1) == StatusCode::kInvalidArgument);
  CHECK(check(5, 6) == StatusCode::kInvalidArgument);
  CHECK(check(5, 0) == StatusCode::kInvalidArgument);
  CHECK(check(UINT64_MAX, UINT64_MAX) == StatusCode::kInvalidArgument);
}
