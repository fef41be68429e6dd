#include "txn/coprocessor/sketches.h"

#include <bit>

#include "runtime/base/assert.h"
#include "runtime/fiber/long_work.h"

namespace orrery::cop {
namespace {

constexpr uint64_t kFactor1 = 0x87c37b91114253d5;
constexpr uint64_t kFactor2 = 0x4cf5ad432745937f;
constexpr size_t kBlock = 16;

/// Up to eight bytes, the first one lowest.
uint64_t Word(ByteView bytes) {
  uint64_t word = 0;
  for (size_t i = 0; i < bytes.size(); ++i) word |= uint64_t{static_cast<uint8_t>(bytes[i])} << (8 * i);
  return word;
}

uint64_t Scramble(uint64_t word, uint64_t before, int turn, uint64_t after) {
  return std::rotl(word * before, turn) * after;
}

uint64_t Finish(uint64_t hash) {
  hash = (hash ^ (hash >> 33)) * 0xff51afd7ed558ccd;
  hash = (hash ^ (hash >> 33)) * 0xc4ceb9fe1a85ec53;
  return hash ^ (hash >> 33);
}

}  // namespace

Murmur Murmur::Of(ByteView bytes) {
  uint64_t a = 0;
  uint64_t b = 0;
  const size_t size = bytes.size();
  for (; bytes.size() >= kBlock; bytes.remove_prefix(kBlock)) {
    a ^= Scramble(Word(bytes.substr(0, 8)), kFactor1, 31, kFactor2);
    a = (std::rotl(a, 27) + b) * 5 + 0x52dce729;
    b ^= Scramble(Word(bytes.substr(8, 8)), kFactor2, 33, kFactor1);
    b = (std::rotl(b, 31) + a) * 5 + 0x38495ab5;
  }
  if (bytes.size() > 8) b ^= Scramble(Word(bytes.substr(8)), kFactor2, 33, kFactor1);
  if (!bytes.empty()) a ^= Scramble(Word(bytes.substr(0, 8)), kFactor1, 31, kFactor2);
  a ^= size;
  b ^= size;
  a += b;
  b += a;
  a = Finish(a);
  b = Finish(b);
  a += b;
  return Murmur{.first = a, .second = b + a};
}

FrequencySketch::FrequencySketch(int32_t depth, int32_t width) {
  ORRERY_ASSERT(depth > 0);
  ORRERY_ASSERT(width > 0);
  for (int32_t row = 0; row < depth; ++row) {
    YieldAfterWork(WorkOfBytes(counters_.emplace_back(static_cast<size_t>(width)).size() * sizeof(uint32_t)));
  }
}

void FrequencySketch::Add(ByteView value) {
  const Murmur hash = Murmur::Of(value);
  for (size_t row = 0; row < counters_.size(); ++row) {
    ++counters_[row][(hash.first + hash.second * row) % counters_[row].size()];
  }
}

void FrequencySketch::Tell(tipb::CMSketch& out) const {
  for (const std::vector<uint32_t>& row : counters_) {
    tipb::CMSketchRow& told = *out.add_rows();
    for (const uint32_t counter : row) told.add_counters(counter);
    YieldAfterWork(WorkOfBytes(row.size() * sizeof(uint32_t)));
  }
}

void DistinctSketch::Add(ByteView value) {
  const uint64_t hash = Murmur::Of(value).first;
  if ((hash & mask_) != 0) return;
  hashes_.insert(hash);
  if (hashes_.size() <= hashes_max_) return;
  mask_ = mask_ * 2 + 1;
  std::erase_if(hashes_, [this](uint64_t kept) {
    YieldAfterWork();
    return (kept & mask_) != 0;
  });
}

void DistinctSketch::Tell(tipb::FMSketch& out) const {
  out.set_mask(mask_);
  for (const uint64_t hash : hashes_) {
    out.add_hashset(hash);
    YieldAfterWork();
  }
}

int64_t SortedHistogram::CountInLast() const {
  return buckets_.back().count - (buckets_.size() > 1 ? buckets_[buckets_.size() - 2].count : 0);
}

/// Two neighbours become one; an odd one at the end stays.
void SortedHistogram::JoinPairs() {
  size_t kept = 0;
  for (size_t i = 0; i < buckets_.size(); i += 2) {
    Bucket joined = std::move(buckets_[i]);
    if (i + 1 < buckets_.size()) {
      Bytes lower = std::move(joined.lower);
      joined = std::move(buckets_[i + 1]);
      joined.lower = std::move(lower);
    }
    buckets_[kept++] = std::move(joined);
  }
  buckets_.resize(kept);
  room_ *= 2;
}

void SortedHistogram::Add(ByteView value) {
  if (!buckets_.empty() && buckets_.back().upper == value) {
    // A value stands in one bucket only, however full that is.
    ++buckets_.back().count;
    ++buckets_.back().repeats;
    return;
  }
  ++different_;
  const int64_t before = buckets_.empty() ? 0 : buckets_.back().count;
  const auto has_room = [this] { return !buckets_.empty() && CountInLast() < room_; };
  if (!has_room() && buckets_.size() == buckets_max_) JoinPairs();
  if (has_room()) {
    Bucket& last = buckets_.back();
    last.upper = value;
    last.count = before + 1;
    last.repeats = 1;
    return;
  }
  buckets_.push_back({.count = before + 1, .lower = Bytes(value), .upper = Bytes(value), .repeats = 1});
}

void SortedHistogram::Tell(tipb::Histogram& out) const {
  out.set_ndv(different_);
  for (const Bucket& bucket : buckets_) {
    tipb::Bucket& told = *out.add_buckets();
    told.set_count(bucket.count);
    told.set_lower_bound(bucket.lower);
    told.set_upper_bound(bucket.upper);
    told.set_repeats(bucket.repeats);
  }
}

}  // namespace orrery::cop
