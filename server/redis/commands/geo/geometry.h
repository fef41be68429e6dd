#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "runtime/base/bytes.h"

/// The geometry of points on a sphere, encoded as in Redis. The score of a member of a sorted set interleaves 26 bits
/// of its longitude with 26 of its latitude. Angles are in degrees and lengths in meters. Nothing suspends.
namespace orrery {

/// A point on the Earth, with its longitude and latitude in degrees.
struct GeoPoint {
  static constexpr double kLongitudeMax = 180;
  static constexpr double kLatitudeMax = 85.05112878;

  /// The middle of the cell that a score names. Any other number gives some valid point.
  static GeoPoint OfScore(double score);

  bool is_valid() const;
  /// Requires: is_valid().
  uint64_t Score() const;
  /// The usual eleven letters, which take the latitude up to the poles.
  Bytes Geohash() const;
  double DistanceTo(const GeoPoint& other) const;

  double longitude = 0;
  double latitude = 0;
};

/// A search area: a circle, or a box whose sides follow meridians and parallels.
struct GeoArea {
  /// From the center; nothing if `point` lies outside.
  std::optional<double> DistanceIfInside(const GeoPoint& point) const;
  /// A few ascending ranges of scores, each without its end, that contain all its points.
  std::vector<std::pair<uint64_t, uint64_t>> Cover() const;

  GeoPoint center = {};
  bool is_box = false;
  double half_width = 0;  ///< Both are the radius of a circle. Not negative.
  double half_height = 0;
};

}  // namespace orrery
