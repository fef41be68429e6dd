#pragma once

#include "server/redis/commands/command.h"
#include "server/redis/commands/geo/geometry.h"

/// Points and lengths in the words and replies of commands. Parsers fail with Redis errors. All may yield.
namespace orrery {

/// Word `at` is the longitude, and the next one the latitude.
Result<GeoPoint> ParseGeoPoint(const RedisCall& call, size_t at);
/// The meters of one unit.
Result<double> ParseGeoUnit(ByteView word);

void WriteGeoPoint(RespWriter& reply, const GeoPoint& point);
void WriteGeoDistance(RespWriter& reply, double distance);

}  // namespace orrery
