#pragma once

#include "server/redis/commands/command.h"
#include "server/redis/commands/geo/geometry.h"

/// Parses and writes the points and lengths of the GEO commands. Parsers fail with Redis errors. All functions may
/// yield.
namespace orrery {

/// Word `at` is the longitude, and the next one the latitude.
Result<GeoPoint> ParseGeoPoint(const RedisCall& call, size_t at);
/// The meters of one unit.
Result<double> ParseGeoUnit(ByteView word);

void WriteGeoPoint(RespWriter& reply, const GeoPoint& point);
void WriteGeoDistance(RespWriter& reply, double distance);

}  // namespace orrery
