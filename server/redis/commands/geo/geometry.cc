#include "server/redis/commands/geo/geometry.h"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <set>

namespace orrery {
namespace {

constexpr int kGeoBits = 26;
constexpr double kGeoCells = 1 << kGeoBits;
constexpr double kEarthRadius = 6372797.560856;
constexpr double kRadiansPerDegree = std::numbers::pi / 180;

/// Of an angle within ±`most`. The upper end has a cell of its own.
uint64_t CellOfAngle(double angle, double most) {
  return static_cast<uint64_t>((angle + most) / (2 * most) * kGeoCells);
}

double MiddleOfCell(uint64_t cell, double most) {
  const auto edge = [most](uint64_t number) { return -most + static_cast<double>(number) / kGeoCells * (2 * most); };
  return std::clamp((edge(cell) + edge(cell + 1)) / 2, -most, most);
}

uint64_t InterleaveCells(uint64_t longitude, uint64_t latitude) {
  uint64_t bits = 0;
  for (int bit = 0; bit <= kGeoBits; ++bit) bits |= ((longitude >> bit & 1) << 1 | (latitude >> bit & 1)) << 2 * bit;
  return bits;
}

uint64_t EveryOtherBit(uint64_t bits) {
  uint64_t kept = 0;
  for (int bit = 0; bit < 32; ++bit) kept |= (bits >> 2 * bit & 1) << bit;
  return kept;
}

double MeridianDistance(double from, double to) {
  return kEarthRadius * std::abs(to * kRadiansPerDegree - from * kRadiansPerDegree);
}

/// How far the longitudes of an area lie from that of its center at most. It reaches up to `latitude` from the equator.
double LongitudeReach(const GeoArea& area, double latitude) {
  const double angle = area.half_width / kEarthRadius;
  if (angle >= std::numbers::pi / 2) return GeoPoint::kLongitudeMax;
  // The width of a box is measured between two points of one parallel.
  const double sine = area.is_box ? std::sin(angle / 2) / std::cos(latitude * kRadiansPerDegree)
                                  : std::sin(angle) / std::cos(area.center.latitude * kRadiansPerDegree);
  return sine >= 1 ? GeoPoint::kLongitudeMax : (area.is_box ? 2 : 1) * std::asin(sine) / kRadiansPerDegree;
}

}  // namespace

GeoPoint GeoPoint::OfScore(double score) {
  const uint64_t bits = score >= 0 && score < 0x1p64 ? static_cast<uint64_t>(score) : 0;
  return {.longitude = MiddleOfCell(EveryOtherBit(bits >> 1), kLongitudeMax),
          .latitude = MiddleOfCell(EveryOtherBit(bits), kLatitudeMax)};
}

bool GeoPoint::is_valid() const {
  return std::abs(longitude) <= kLongitudeMax && std::abs(latitude) <= kLatitudeMax;
}

uint64_t GeoPoint::Score() const {
  return InterleaveCells(CellOfAngle(longitude, kLongitudeMax), CellOfAngle(latitude, kLatitudeMax));
}

Bytes GeoPoint::Geohash() const {
  constexpr std::string_view kLetters = "0123456789bcdefghjkmnpqrstuvwxyz";
  const uint64_t bits = InterleaveCells(CellOfAngle(longitude, kLongitudeMax), CellOfAngle(latitude, 90));
  Bytes text;
  for (int shift = 2 * kGeoBits - 5; shift >= 0; shift -= 5) text += kLetters[bits >> shift & 31];
  return text + '0';
}

double GeoPoint::DistanceTo(const GeoPoint& other) const {
  const double across = std::sin((other.longitude * kRadiansPerDegree - longitude * kRadiansPerDegree) / 2);
  if (across == 0) return MeridianDistance(latitude, other.latitude);
  const double from = latitude * kRadiansPerDegree;
  const double to = other.latitude * kRadiansPerDegree;
  const double along = std::sin((to - from) / 2);
  const double haversine = along * along + std::cos(from) * std::cos(to) * across * across;
  return 2 * kEarthRadius * std::asin(std::sqrt(std::min(haversine, 1.0)));
}

std::optional<double> GeoArea::DistanceIfInside(const GeoPoint& point) const {
  const double distance = center.DistanceTo(point);
  const bool is_inside = is_box ? MeridianDistance(center.latitude, point.latitude) <= half_height &&
                                      point.DistanceTo({center.longitude, point.latitude}) <= half_width
                                : distance <= half_width;
  return is_inside ? std::optional(distance) : std::nullopt;
}

std::vector<std::pair<uint64_t, uint64_t>> GeoArea::Cover() const {
  constexpr double kMargin = 1e-5;  // Above all errors of rounding.
  constexpr double kEast = GeoPoint::kLongitudeMax;
  constexpr double kNorth = GeoPoint::kLatitudeMax;
  const double tall = half_height / kEarthRadius / kRadiansPerDegree + kMargin;
  const double south = std::max(center.latitude - tall, -kNorth);
  const double north = std::min(center.latitude + tall, kNorth);
  const double wide = LongitudeReach(*this, std::max(-south, north)) + kMargin;
  // Each range is a square of 2^shift cells, and about three of them span the longer side.
  const double cells = std::max(std::min(wide / kEast, 1.0), (north - south) / (2 * kNorth)) * kGeoCells;
  int shift = 0;
  while (static_cast<double>(uint64_t{3} << shift) < cells) ++shift;
  std::set<uint64_t> squares;
  for (const double turn : {-2 * kEast, 0.0, 2 * kEast}) {
    const double west = std::max(center.longitude + turn - wide, -kEast);
    const double east = std::min(center.longitude + turn + wide, kEast);
    if (west > east) continue;
    for (uint64_t x = CellOfAngle(west, kEast) >> shift; x <= CellOfAngle(east, kEast) >> shift; ++x) {
      for (uint64_t y = CellOfAngle(south, kNorth) >> shift; y <= CellOfAngle(north, kNorth) >> shift; ++y) {
        squares.insert(InterleaveCells(x, y));
      }
    }
  }
  std::vector<std::pair<uint64_t, uint64_t>> ranges;
  for (const uint64_t square : squares) {
    if (ranges.empty() || ranges.back().second != square << 2 * shift) ranges.emplace_back(square << 2 * shift, 0);
    ranges.back().second = (square + 1) << 2 * shift;
  }
  return ranges;
}

}  // namespace orrery
