#include "api/traffic_api.h"

#include <algorithm>

#include "api/field_codec.h"

namespace orrery {
namespace field_codec {

void VisitFields(Is<HotKey> auto& m, auto& fields) {
  fields(m.row_key, m.reads, m.writes);
}
void VisitFields(Is<HotRegion> auto& m, auto& fields) {
  fields(m.region, m.reads, m.writes);
}
void VisitFields(Is<KeyLimit> auto& m, auto& fields) {
  fields(m.row_key, m.per_second);
}
void VisitFields(Is<TrafficReport> auto& m, auto& fields) {
  fields(m.window, m.refused, m.keys, m.regions, m.limits);
}

}  // namespace field_codec

Bytes EncodeTrafficReport(const TrafficReport& report) {
  return field_codec::WriteFields(report);
}

Bytes EncodeKeyLimit(const KeyLimit& limit) {
  return field_codec::WriteFields(limit);
}

Result<KeyLimit> DecodeKeyLimit(ByteView bytes) {
  return field_codec::ReadFields<KeyLimit>(bytes, "KeyLimit");
}

Bytes EncodeKeyLimits(const std::vector<KeyLimit>& limits) {
  Bytes bytes = field_codec::WriteFields(limits);
  Encoder(bytes).Fixed32(Crc32c(bytes));
  return bytes;
}

Result<std::vector<KeyLimit>> DecodeKeyLimits(ByteView bytes) {
  const ByteView body = bytes.substr(0, bytes.size() - std::min(bytes.size(), sizeof(uint32_t)));
  Decoder tail(bytes.substr(body.size()));
  if (tail.Fixed32() != Crc32c(body) || !tail.ok()) {
    return Status(StatusCode::kCorruption, "limits of keys: checksum mismatch");
  }
  return field_codec::ReadFields<std::vector<KeyLimit>>(body, "limits of keys");
}

Result<TrafficReport> DecodeTrafficReport(ByteView bytes) {
  return field_codec::ReadFields<TrafficReport>(bytes, "TrafficReport");
}

}  // namespace orrery
