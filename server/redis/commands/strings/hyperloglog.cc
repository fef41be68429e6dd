#include "server/redis/commands/strings/hyperloglog.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <limits>
#include <numbers>
#include <span>

#include "server/redis/data/large_containers.h"

namespace orrery {
namespace {

constexpr ByteView kHllMagic = "HYLL";
constexpr size_t kHllEncodingAt = 4;
constexpr size_t kHllCacheAt = 8;
constexpr size_t kHllHeaderBytes = 16;
constexpr char kHllDense = 0;
constexpr char kHllSparse = 1;
constexpr size_t kHllDenseBytes = kHllHeaderBytes + HyperLogLog::kRegisters * 6 / 8;
/// The default of Redis' hll-sparse-max-bytes.
constexpr size_t kHllSparseBytesMax = 3000;
constexpr uint8_t kHllSparseValueMax = 32;
/// Of a hash: the low bits choose the register, and the trailing zeros of the others give its value.
constexpr int kHllIndexBits = 14;
constexpr int kHllRankBits = 64 - kHllIndexBits;

/// Requires: at most eight bytes.
uint64_t LittleEndianOf(ByteView bytes) {
  uint64_t number = 0;
  for (size_t i = 0; i < bytes.size(); ++i) number |= uint64_t{static_cast<uint8_t>(bytes[i])} << (8 * i);
  return number;
}

/// Appleby's MurmurHash64A, with the seed that the format prescribes.
uint64_t HashOfElement(ByteView element) {
  constexpr uint64_t kSeed = 0xadc83b19;
  constexpr uint64_t kFactor = 0xc6a4a7935bd1e995;
  constexpr size_t kSliceBytes = 4096;
  const auto fold = [](uint64_t number) { return number ^ (number >> 47); };
  uint64_t hash = kSeed ^ (element.size() * kFactor);
  for (; element.size() >= 8; element.remove_prefix(8)) {
    hash = (hash ^ (fold(LittleEndianOf(element.substr(0, 8)) * kFactor) * kFactor)) * kFactor;
    if (element.size() % kSliceBytes < 8) YieldAfterWork(WorkOfBytes(kSliceBytes));
  }
  if (!element.empty()) hash = (hash ^ LittleEndianOf(element)) * kFactor;
  return fold(fold(hash) * kFactor);
}

void UnpackRegisters(ByteView packed, std::span<uint8_t> registers) {
  for (size_t group = 0; group < registers.size() / 4; ++group) {
    const uint64_t bits = LittleEndianOf(ByteView(packed.data() + 3 * group, 3));
    for (size_t i = 0; i < 4; ++i) registers[4 * group + i] = (bits >> (6 * i)) & 63;
  }
}

void PackRegisters(std::span<const uint8_t> registers, Bytes& out) {
  for (size_t group = 0; group < registers.size() / 4; ++group) {
    uint32_t bits = 0;
    for (size_t i = 0; i < 4; ++i) bits |= uint32_t{registers[4 * group + i]} << (6 * i);
    for (size_t i = 0; i < 3; ++i) out += static_cast<char>(bits >> (8 * i));
  }
}

/// Whether the runs fill `registers` exactly.
bool ExpandRuns(ByteView runs, std::span<uint8_t> registers) {
  for (size_t at = 0; at < runs.size(); ++at) {
    const auto code = static_cast<uint8_t>(runs[at]);
    const bool zeros = code < 0x80;
    size_t length = code & (zeros ? 63 : 3);
    if (zeros && code >= 0x40) {
      if (++at == runs.size()) return false;
      length = length << 8 | static_cast<uint8_t>(runs[at]);
    }
    if (++length > registers.size()) return false;
    std::fill_n(registers.begin(), length, zeros ? 0 : ((code >> 2) & 31) + 1);
    registers = registers.subspan(length);
  }
  return registers.empty();
}

/// False if the sparse encoding is unsuitable; `out` then ends with a part of it.
bool AppendRuns(std::span<const uint8_t> registers, Bytes& out) {
  while (!registers.empty()) {
    const uint8_t value = registers.front();
    if (value > kHllSparseValueMax) return false;
    const size_t longest = value == 0 ? registers.size() : std::min<size_t>(4, registers.size());
    size_t more = 0;
    while (more + 1 < longest && registers[more + 1] == value) ++more;
    if (value == 0 && more >= 64) out += static_cast<char>(0x40 | more >> 8);
    out += static_cast<char>(value == 0 ? more : 0x80 | (value - 1U) << 2 | more);
    if (out.size() > kHllSparseBytesMax) return false;
    registers = registers.subspan(more + 1);
  }
  return true;
}

// The two series of O. Ertl, "New cardinality estimation algorithms for HyperLogLog sketches" (2017), which correct for
// registers that are still zero and for those that are saturated. Each is summed until it stops changing.

double ErtlSigma(double share) {
  double sum = share;
  double weight = 1;
  for (double before = -1; sum != before; weight *= 2) {
    before = sum;
    share *= share;
    sum += share * weight;
  }
  return sum;
}

double ErtlTau(double share) {
  if (share == 0 || share == 1) return 0;
  double sum = 1 - share;
  double weight = 0.5;
  for (double before = -1; sum != before; weight /= 2) {
    before = sum;
    share = std::sqrt(share);
    sum -= (1 - share) * (1 - share) * weight;
  }
  return sum / 3;
}

}  // namespace

bool HyperLogLog::HasHeader(ByteView value) {
  if (value.size() < kHllHeaderBytes || !value.starts_with(kHllMagic)) return false;
  return value[kHllEncodingAt] == kHllSparse || (value[kHllEncodingAt] == kHllDense && value.size() == kHllDenseBytes);
}

std::optional<int64_t> HyperLogLog::CachedEstimate(ByteView value) {
  const auto cached = static_cast<int64_t>(LittleEndianOf(value.substr(kHllCacheAt, 8)));
  return cached < 0 ? std::nullopt : std::optional(cached);
}

std::optional<HyperLogLog> HyperLogLog::Decode(ByteView value) {
  HyperLogLog decoded;
  decoded.dense_ = value[kHllEncodingAt] == kHllDense;
  value.remove_prefix(kHllHeaderBytes);
  if (decoded.dense_) {
    UnpackRegisters(value, decoded.registers_);
  } else if (!ExpandRuns(value, decoded.registers_)) {
    return std::nullopt;
  }
  return decoded;
}

Bytes HyperLogLog::Encode() const {
  Bytes value(kHllMagic);
  value.resize(kHllHeaderBytes);
  value.back() = '\x80';
  value[kHllEncodingAt] = kHllSparse;
  if (!dense_ && AppendRuns(registers_, value)) return value;
  value.resize(kHllHeaderBytes);
  value.reserve(kHllDenseBytes);
  value[kHllEncodingAt] = kHllDense;
  PackRegisters(registers_, value);
  return value;
}

bool HyperLogLog::Add(ByteView element) {
  const uint64_t hash = HashOfElement(element);
  const auto rank = static_cast<uint8_t>(std::min(std::countr_zero(hash >> kHllIndexBits), kHllRankBits) + 1);
  uint8_t& slot = registers_[hash % kRegisters];
  if (slot >= rank) return false;
  slot = rank;
  return true;
}

void HyperLogLog::Merge(const HyperLogLog& other) {
  std::ranges::transform(registers_, other.registers_, registers_.begin(),
                         [](uint8_t a, uint8_t b) { return std::max(a, b); });
  dense_ = dense_ || other.dense_;
}

int64_t HyperLogLog::Estimate() const {
  std::array<uint32_t, 64> histogram = {};
  for (const uint8_t value : registers_) ++histogram[value];
  if (histogram[0] == kRegisters) return 0;
  constexpr double kCount = kRegisters;
  double sum = kCount * ErtlTau(1 - histogram[kHllRankBits + 1] / kCount);
  for (size_t value = kHllRankBits; value > 0; --value) sum = (sum + histogram[value]) / 2;
  sum += kCount * ErtlSigma(histogram[0] / kCount);
  constexpr double kNumerator = std::numbers::log2e / 2 * kCount * kCount;
  // Only a value that was written with SET can be saturated.
  return sum > kNumerator / 0x1p62 ? std::llround(kNumerator / sum) : std::numeric_limits<int64_t>::max();
}

}  // namespace orrery
