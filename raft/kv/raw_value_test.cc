#include "raft/kv/raw_value.h"

#include <doctest/doctest.h>

using namespace orrery;

// Rows of every cluster look like this, and TiKV's tools read them so.
TEST_CASE("Raw values: golden bytes") {
  CHECK(EncodeRawValue({.value = "v"}) == Bytes("v\0", 2));
  CHECK(EncodeRawValue({.value = "v", .expires_s = 0x0102}) == Bytes("v\0\0\0\0\0\0\x01\x02\x01", 10));
  Bytes in_place = "v";
  AppendRawSuffix(0, in_place);
  CHECK(in_place == Bytes("v\0", 2));
}

TEST_CASE("Raw values: what is encoded is read back, whatever the value ends with") {
  for (const Bytes& value : {Bytes(), Bytes("v"), Bytes("\x01\x01", 2), Bytes(20, '\0')}) {
    for (const uint64_t expires_s : {uint64_t{0}, uint64_t{1}, uint64_t{1800000000}}) {
      const Bytes stored = EncodeRawValue({.value = value, .expires_s = expires_s});
      const Result<RawValue> decoded = DecodeRawValue(stored);
      REQUIRE(decoded.ok());
      CHECK(decoded.value().value == value);
      CHECK(decoded.value().expires_s == expires_s);
    }
  }
}

TEST_CASE("Raw values: one expires when its second has come") {
  const RawValue value{.value = "v", .expires_s = 10};
  CHECK(!value.ExpiredAt(9999));
  CHECK(value.ExpiredAt(10000));
  CHECK(!RawValue{.value = "v"}.ExpiredAt(UINT64_MAX));
}

TEST_CASE("Raw values: what has no or unknown flags is refused") {
  for (const Bytes& bad : {Bytes(), Bytes("v\x02"), Bytes("1234567\x01")}) {
    CHECK(DecodeRawValue(bad).code() == StatusCode::kCorruption);
  }
}
