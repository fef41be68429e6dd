#include "server/redis/commands/geo/geo_words.h"

#include <fmt/core.h>

#include "server/redis/commands/arguments.h"

namespace orrery {

Result<GeoPoint> ParseGeoPoint(const RedisCall& call, size_t at) {
  const std::optional<double> longitude = ParseDouble(call[at]);
  const std::optional<double> latitude = ParseDouble(call[at + 1]);
  if (!longitude || !latitude) return RedisNotAFloat();
  const GeoPoint point{.longitude = *longitude, .latitude = *latitude};
  if (point.is_valid()) return point;
  return RedisError(fmt::format("ERR invalid longitude,latitude pair {:f},{:f}", *longitude, *latitude));
}

Result<double> ParseGeoUnit(ByteView word) {
  constexpr std::pair<std::string_view, double> kUnits[] = {{"M", 1}, {"KM", 1000}, {"FT", 0.3048}, {"MI", 1609.34}};
  for (const auto& [name, meters] : kUnits) {
    if (IsWord(word, name)) return meters;
  }
  return RedisError("ERR unsupported unit provided. please use M, KM, FT, MI");
}

void WriteGeoPoint(RespWriter& reply, const GeoPoint& point) {
  reply.Array(2);
  reply.Double(point.longitude);
  reply.Double(point.latitude);
}

void WriteGeoDistance(RespWriter& reply, double distance) {
  reply.Bulk(fmt::format("{:.4f}", distance));
}

}  // namespace orrery
