#include "raft/kv/raw_value.h"

namespace orrery {
namespace {

constexpr uint8_t kExpires = 1;
constexpr size_t kExpiryBytes = 8;

}  // namespace

void AppendRawSuffix(uint64_t expires_s, Bytes& value) {
  Encoder encoder(value);
  if (expires_s != 0) encoder.BigEndian64(expires_s);
  encoder.Fixed8(expires_s != 0 ? kExpires : 0);
}

Bytes EncodeRawValue(const RawValue& value) {
  Bytes stored;
  stored.reserve(value.value.size() + kExpiryBytes + 1);
  stored.append(value.value);
  AppendRawSuffix(value.expires_s, stored);
  return stored;
}

Result<RawValue> DecodeRawValue(ByteView stored) {
  if (stored.empty()) return Status(StatusCode::kCorruption, "raw value without flags");
  const auto flags = static_cast<uint8_t>(stored.back());
  stored.remove_suffix(1);
  if (flags == 0) return RawValue{.value = stored};
  if (flags != kExpires || stored.size() < kExpiryBytes) {
    return Status(StatusCode::kCorruption, "raw value with flags " + std::to_string(flags) + " and " +
                                               std::to_string(stored.size()) + " bytes before them");
  }
  Decoder expiry(stored.substr(stored.size() - kExpiryBytes));
  stored.remove_suffix(kExpiryBytes);
  return RawValue{.value = stored, .expires_s = expiry.BigEndian64()};
}

}  // namespace orrery
