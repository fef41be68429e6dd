#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "api/proto/tipb.pb.h"
#include "runtime/base/bytes.h"

/// What ANALYZE keeps of values instead of the values. SQL servers merge those of all regions, so they are computed
/// exactly as theirs. The sketches may suspend in any call.
namespace orrery::cop {

/// 128 bits of MurmurHash3 (x64), seed 0. Public domain, by Austin Appleby.
struct Murmur {
  uint64_t first = 0;
  uint64_t second = 0;

  static Murmur Of(ByteView bytes);
};

/// How often each value came, roughly and never too low: a count-min sketch (Cormode, Muthukrishnan 2005).
class FrequencySketch {
 public:
  /// Requires: both above zero.
  FrequencySketch(int32_t depth, int32_t width);

  void Add(ByteView value);
  void Tell(tipb::CMSketch& out) const;

 private:
  std::vector<std::vector<uint32_t>> counters_;
};

/// How many different values there were, roughly: keeps the hashes that end with enough zeros (Flajolet, Martin 1985).
class DistinctSketch {
 public:
  explicit DistinctSketch(size_t hashes_max) : hashes_max_(hashes_max) {}

  void Add(ByteView value);
  void Tell(tipb::FMSketch& out) const;

 private:
  size_t hashes_max_;
  uint64_t mask_ = 0;
  std::set<uint64_t> hashes_;
};

/// A histogram of values that come in order, with at most so many buckets, all of them about as full.
class SortedHistogram {
 public:
  /// Requires: buckets_max > 0.
  explicit SortedHistogram(size_t buckets_max) : buckets_max_(buckets_max) {}

  void Add(ByteView value);
  void Tell(tipb::Histogram& out) const;

 private:
  struct Bucket {
    int64_t count = 0;  ///< Of this one and all before it.
    Bytes lower;
    Bytes upper;
    int64_t repeats = 0;  ///< Of `upper`.
  };

  int64_t CountInLast() const;
  void JoinPairs();

  size_t buckets_max_;
  int64_t room_ = 1;  ///< Of a bucket.
  int64_t different_ = 0;
  std::vector<Bucket> buckets_;
};

}  // namespace orrery::cop
