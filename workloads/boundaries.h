#pragma once

#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <limits>
#include <optional>
#include <type_traits>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/probe.h"
#include "runtime/base/random.h"

/// The boundary values of each type of argument, for all workloads and protocols. A workload states the limits of an
/// argument and its ordinary values, and keeps no extremes of its own. Nothing here suspends.
namespace orrery {

/// No placement driver has issued this timestamp, or any above it.
inline constexpr uint64_t kUnissuedTimestamp = uint64_t{1} << 62;
/// The longest TTL of a raw key, in seconds.
inline constexpr uint64_t kRawTtlMaxS = uint64_t{100} * 366 * 24 * 3600;

/// Draws one element uniformly. Requires: `values` is not empty.
template <class Values>
auto DrawOneOf(Random& random, const Values& values) {
  return *std::next(std::begin(values), static_cast<ptrdiff_t>(random.Below(std::size(values))));
}

inline uint64_t DrawNumberOf(Random& random, std::initializer_list<uint64_t> values) {
  return DrawOneOf(random, values);
}

/// Draws boundary values, and counts their kinds with the probes `workload.boundary.*`. It has no state of its own.
class Boundaries {
 public:
  /// Both arguments outlive it. `probes` may be null.
  explicit Boundaries(Random& random, Probes* probes = nullptr) : random_(random), probes_(probes) {}

  /// Whether the next argument should take a boundary value. Most should not, so that state builds up.
  bool IsDue() { return random_.Chance(kShare); }
  /// Whether to leave an optional argument out.
  bool IsAbsent();

  /// For counts, limits, sizes, ids, durations and TTLs: the numbers in [least, greatest] that are at or beside either
  /// end, zero, or a point where an integer type or a conversion of units overflows. They ascend.
  template <std::integral T>
  static std::vector<T> Numbers(T least = std::numeric_limits<T>::min(), T greatest = std::numeric_limits<T>::max()) {
    const std::vector<Wide> all = WideNumbers(least, greatest);
    return {all.begin(), all.end()};
  }
  /// One of Numbers(), most often near an end or zero. With `limit`, it is also often that number or one beside it.
  /// Requires: least <= greatest.
  template <std::integral T>
  T Number(T least = std::numeric_limits<T>::min(), T greatest = std::numeric_limits<T>::max(),
           std::optional<T> limit = std::nullopt) {
    return static_cast<T>(WideNumber(least, greatest, limit));
  }
  /// `ordinary`, or a Number() if one is due.
  template <std::integral T>
  T NumberOr(std::type_identity_t<T> ordinary, T least = std::numeric_limits<T>::min(),
             T greatest = std::numeric_limits<T>::max()) {
    return IsDue() ? Number<T>(least, greatest) : ordinary;
  }
  /// A signed 64-bit Number() in decimal, or a text that is just not one.
  Bytes Decimal();
  /// For scores and other floating-point numbers. Unless `is_finite`, it may be infinite or not a number.
  double Real(bool is_finite);
  /// Zero, `own`, or a timestamp that was never issued. It is never one that another transaction may use.
  uint64_t TimestampBeside(uint64_t own);

  /// A byte string of at most `longest` bytes: empty, with bytes that are special somewhere, or about that long.
  /// Requires: longest >= 3.
  Bytes Text(size_t longest);
  /// A boundary string in ASCII, for fields that must hold UTF-8.
  Bytes Name(size_t longest);

  /// The first and last keys that begin with `prefix`, and those of `longest` bytes and one less. A zero byte counts
  /// twice in some protocols, so the long keys add none. Requires: longest >= prefix.size() + 2.
  static std::vector<Bytes> Keys(const Bytes& prefix, size_t longest);
  /// One of Keys().
  Bytes Key(const Bytes& prefix, size_t longest) { return Counted(DrawOneOf(random_, Keys(prefix, longest)), longest); }
  /// Lower or upper bounds of ranges within `prefix`: Keys(), keys that are too long, and the end of the prefix. An
  /// upper bound is never the prefix itself, nor a lower bound its end, because these lie outside it.
  static std::vector<Bytes> Bounds(const Bytes& prefix, size_t longest, bool is_upper);

 private:
  using Wide = __int128;
  static constexpr double kShare = 0.2;

  static std::vector<Wide> WideNumbers(Wide least, Wide greatest);
  Wide WideNumber(Wide least, Wide greatest, std::optional<Wide> limit);
  Bytes Counted(Bytes text, size_t longest);

  Random& random_;
  Probes* probes_;
};

}  // namespace orrery
