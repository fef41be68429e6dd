#include "api/keys/keys.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

namespace orrery {
namespace {

/// The encoding spelled out, to freeze it: rows of every cluster look like this.
TEST_CASE("Memcomparable keys: the bytes are those of TiKV and MyRocks") {
  CHECK(Memcomparable("") == Bytes("\0\0\0\0\0\0\0\0\xf7", 9));
  CHECK(Memcomparable("abc") == Bytes("abc\0\0\0\0\0\xfa", 9));
  CHECK(Memcomparable("12345678") == Bytes("12345678\xff\0\0\0\0\0\0\0\0\xf7", 18));
  CHECK(RowKey(KeyMode::kRaw, {0x010203}, "k") == Bytes("r\x01\x02\x03k\0\0\0\xfc", 9));
  for (Bytes key; key.size() < 30; key += static_cast<char>(key.size())) {
    CHECK(RowKey(KeyMode::kRaw, {7}, key) == Memcomparable(PlainKey(KeyMode::kRaw, {7}, key)));
  }
}

std::vector<Bytes> AwkwardKeys() {
  std::vector<Bytes> keys = {""};
  for (const char byte : {'\0', '\1', 'a', '\xfe', '\xff'}) {
    for (const size_t length : {1, 2, 7, 8, 9, 15, 16, 17}) {
      keys.push_back(Bytes(length, byte));
      keys.push_back(Bytes(length, byte) + '\0');
      keys.push_back(Bytes(length, byte) + "x");
    }
  }
  return keys;
}

TEST_CASE("Memcomparable keys: they compare as the keys do, and none is the start of another") {
  const std::vector<Bytes> keys = AwkwardKeys();
  for (const Bytes& a : keys) {
    for (const Bytes& b : keys) {
      CAPTURE(Printable(a));
      CAPTURE(Printable(b));
      const Bytes encoded_a = Memcomparable(a);
      const Bytes encoded_b = Memcomparable(b);
      CHECK((a < b) == (encoded_a < encoded_b));
      if (a != b) CHECK(!encoded_b.starts_with(encoded_a));
    }
  }
}

TEST_CASE("Memcomparable keys: what was encoded comes back, with what stands behind it left over") {
  for (const Bytes& key : AwkwardKeys()) {
    const Bytes encoded = Memcomparable(key) + "version";
    ByteView rest = encoded;
    const Result<Bytes> decoded = TakeMemcomparable(&rest);
    REQUIRE(decoded.ok());
    CHECK(decoded.value() == key);
    CHECK(rest == "version");
  }
}

TEST_CASE("Memcomparable keys: damaged ones are refused") {
  for (const Bytes& bad : {Bytes("short"), Bytes(9, '\x01'), Bytes("abc\0x\0\0\0\xfa", 9), Bytes("12345678\xff", 9)}) {
    ByteView rest = bad;
    CHECK(TakeMemcomparable(&rest).code() == StatusCode::kCorruption);
  }
  CHECK(ParseRowKey(Memcomparable("r")).code() == StatusCode::kCorruption);
  CHECK(ParseRowKey(Memcomparable("q\0\0\0key")).code() == StatusCode::kCorruption);
}

TEST_CASE("Row keys: taken apart into what they were made of") {
  const Bytes row = RowKey(KeyMode::kTransactional, {kKeyspaceMax}, "user key") + "12345678";
  const Result<RowKeyParts> parts = ParseRowKey(row);
  REQUIRE(parts.ok());
  CHECK(parts.value().mode == KeyMode::kTransactional);
  CHECK(parts.value().keyspace == Keyspace{kKeyspaceMax});
  CHECK(parts.value().user_key == "user key");
  CHECK(parts.value().rest == "12345678");
}

}  // namespace
}  // namespace orrery
