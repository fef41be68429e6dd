#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "runtime/base/status.h"

namespace orrery {

/// Owned bytes. Not text: any value may occur, including zero.
using Bytes = std::string;
/// Borrowed bytes; the owner must outlive the view.
using ByteView = std::string_view;

/// CRC-32C (Castagnoli) of `data`, continuing from `seed` (0 to start).
uint32_t Crc32c(ByteView data, uint32_t seed = 0);

/// Printable form of arbitrary bytes for logs: ASCII stays, the rest becomes \xNN; cut after `limit` bytes.
std::string Printable(ByteView data, size_t limit = 64);

static_assert(std::endian::native == std::endian::little, "Encoder and Decoder copy integers as they lie in memory.");

/// Appends fields to a byte string. Integers are little-endian unless the name says big-endian.
class Encoder {
 public:
  explicit Encoder(Bytes& out) : out_(out) {}

  Encoder& Fixed8(uint8_t value) {
    out_.push_back(static_cast<char>(value));
    return *this;
  }
  Encoder& Fixed32(uint32_t value) { return Fixed(value); }
  Encoder& Fixed64(uint64_t value) { return Fixed(value); }
  /// Big-endian, so that byte order is number order. For keys.
  Encoder& BigEndian64(uint64_t value) { return Fixed(__builtin_bswap64(value)); }
  Encoder& Varint(uint64_t value) { return value < 0x80 ? Fixed8(static_cast<uint8_t>(value)) : LongVarint(value); }
  /// Varint length, then the bytes.
  Encoder& LengthPrefixed(ByteView data) { return Varint(data.size()).Raw(data); }
  /// The bytes alone.
  Encoder& Raw(ByteView data) {
    out_.append(data.data(), data.size());
    return *this;
  }

 private:
  template <class Integer>
  Encoder& Fixed(Integer value) {
    const auto raw = std::bit_cast<std::array<char, sizeof(Integer)>>(value);
    return Raw({raw.data(), raw.size()});
  }
  Encoder& LongVarint(uint64_t value);

  Bytes& out_;
};

/// Reads fields back. Every getter checks bounds; after the first failure all later reads fail too, so a
/// decoder may read all fields and ask ok() once. Views point into the input.
class Decoder {
 public:
  explicit Decoder(ByteView in) : in_(in) {}

  uint8_t Fixed8() { return Fixed<uint8_t>(); }
  uint32_t Fixed32() { return Fixed<uint32_t>(); }
  uint64_t Fixed64() { return Fixed<uint64_t>(); }
  uint64_t BigEndian64() { return __builtin_bswap64(Fixed64()); }
  uint64_t Varint() { return !in_.empty() && static_cast<uint8_t>(in_.front()) < 0x80 ? Fixed8() : LongVarint(); }
  ByteView LengthPrefixed() { return Raw(Varint()); }
  ByteView Raw(size_t size) {
    if (size > in_.size()) [[unlikely]] {
      Fail();
      return {};
    }
    const ByteView taken(in_.data(), size);
    in_.remove_prefix(size);
    return taken;
  }
  /// Everything not read yet.
  ByteView Rest() { return Raw(in_.size()); }

  bool ok() const { return ok_; }
  bool AtEnd() const { return in_.empty(); }
  size_t remaining() const { return in_.size(); }
  /// kCorruption "<what>: truncated or malformed" unless every read succeeded and no byte is left over.
  Status Finish(std::string_view what) const;

 private:
  template <class Integer>
  Integer Fixed() {
    Integer value = 0;
    if (in_.size() < sizeof value) [[unlikely]] {
      Fail();
      return value;
    }
    std::memcpy(&value, in_.data(), sizeof value);
    in_.remove_prefix(sizeof value);
    return value;
  }
  uint64_t LongVarint();
  void Fail() {
    ok_ = false;
    in_ = {};
  }

  ByteView in_;  ///< Empty after a failure, so that later reads fail too.
  bool ok_ = true;
};

}  // namespace orrery
