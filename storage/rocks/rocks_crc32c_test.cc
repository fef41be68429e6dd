#include <doctest/doctest.h>
#include <rocksdb/file_checksum.h>

#include "runtime/base/bytes.h"
#include "runtime/base/random.h"

namespace orrery {
namespace {

uint32_t Crc32cBitByBit(ByteView data) {
  constexpr uint32_t kReversedPolynomial = 0x82f63b78;
  uint32_t crc = ~0U;
  for (const char byte : data) {
    crc ^= static_cast<uint8_t>(byte);
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? kReversedPolynomial : 0);
  }
  return ~crc;
}

TEST_CASE("RocksDB computes CRC-32C with the program's function, at any length, alignment and cut") {
  REQUIRE(Crc32cBitByBit("123456789") == 0xe3069283);
  Random random(7);
  Bytes noise(40'000, '\0');
  for (char& byte : noise) byte = static_cast<char>(random.NextU64());
  const auto factory = rocksdb::GetFileChecksumGenCrc32cFactory();
  for (int i = 0; i < 20'000; ++i) {
    const size_t offset = random.Below(64);
    const ByteView data = ByteView(noise).substr(offset, random.Below(i % 100 == 0 ? noise.size() : 600));
    const size_t cut = random.Below(data.size() + 1);
    const auto checksum = factory->CreateFileChecksumGenerator({});
    checksum->Update(data.data(), cut);
    checksum->Update(data.data() + cut, data.size() - cut);
    checksum->Finalize();
    Bytes expected;
    Encoder(expected).BigEndian64(Crc32cBitByBit(data));
    REQUIRE(checksum->GetChecksum() == expected.substr(sizeof(uint32_t)));
  }
}

}  // namespace
}  // namespace orrery
