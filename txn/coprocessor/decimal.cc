#include "txn/coprocessor/decimal.h"

#include <algorithm>
#include <array>
#include <boost/multiprecision/cpp_int.hpp>
#include <charconv>

#include "runtime/base/assert.h"

namespace orrery::cop {
namespace {

using Digits = boost::multiprecision::number<boost::multiprecision::cpp_int_backend<>, boost::multiprecision::et_off>;

constexpr int kGroup = 9;  // Digits that stand together.
constexpr size_t kGroupBytes = 4;
constexpr size_t kBytesOfDigits[] = {0, 1, 1, 2, 2, 3, 3, 4, 4, 4};
constexpr size_t kHeadBytes = 2;
constexpr char kSign = static_cast<char>(0x80);
constexpr int kWords = 9;
constexpr uint32_t kTens[] = {1, 10, 100, 1000, 10000, 100000, 1000000, 10000000, 100000000, 1000000000};

int WordsOf(int digits) {
  return (digits + kGroup - 1) / kGroup;
}

/// `number` * 10^`fraction`. Requires: that is an integer.
Digits Scaled(const Decimal& number, int fraction) {
  if (number.zero()) return 0;
  const Digits digits(number.digits() + std::string(static_cast<size_t>(fraction - number.fraction()), '0'));
  return number.negative() ? -digits : digits;
}

size_t SizeOf(int digits) {
  return static_cast<size_t>(digits / kGroup) * kGroupBytes + kBytesOfDigits[digits % kGroup];
}

/// The digits that follow each other in `bytes`: `first` of them in the first group, then whole groups, then `last`.
class Groups {
 public:
  Groups(int whole, int fraction) : whole_(whole), fraction_(fraction) {}

  /// Calls `visit` with the number of digits of each, in order.
  template <class Visit>
  void VisitAll(Visit visit) const {
    if (whole_ % kGroup > 0) visit(whole_ % kGroup);
    for (int i = 0; i < whole_ / kGroup + fraction_ / kGroup; ++i) visit(kGroup);
    if (fraction_ % kGroup > 0) visit(fraction_ % kGroup);
  }

 private:
  int whole_;
  int fraction_;
};

/// The digits' bytes of a stored number. The first bit is set if it is not negative; all others are turned over if it
/// is. So bytes compare as the numbers do.
struct Upright {
  explicit Upright(ByteView stored) : bytes(stored.substr(kHeadBytes)) {
    negative = (bytes.front() & kSign) == 0;
    bytes.front() ^= kSign;
    if (negative) std::transform(bytes.begin(), bytes.end(), bytes.begin(), [](char byte) { return ~byte; });
  }
  /// The next `digits` of them as a number.
  uint32_t Take(int digits) {
    uint32_t group = 0;
    for (size_t i = 0; i < kBytesOfDigits[digits]; ++i) group = group << 8 | static_cast<uint8_t>(bytes[at++]);
    return group;
  }

  Bytes bytes;
  bool negative = false;
  size_t at = 0;
};

}  // namespace

Decimal::Decimal(std::string_view digits, int fraction)
    : digits_(digits.substr(std::min(digits.find_first_not_of("-0"), digits.size()))),
      negative_(!digits_.empty() && digits.front() == '-'),
      fraction_(fraction) {}

int Decimal::whole() const {
  return std::max(static_cast<int>(digits_.size()) - fraction_, 0);
}

size_t Decimal::StoredSize(ByteView stored) {
  if (stored.size() <= kHeadBytes) return 0;
  const int precision = static_cast<uint8_t>(stored[0]);
  const int fraction = static_cast<uint8_t>(stored[1]);
  if (precision == 0 || fraction > precision || WordsOf(precision - fraction) + WordsOf(fraction) > kWords) return 0;
  const size_t size = kHeadBytes + SizeOf(precision - fraction) + SizeOf(fraction);
  if (stored.size() < size) return 0;
  Upright upright(stored.substr(0, size));
  bool valid = true;
  Groups(precision - fraction, fraction).VisitAll([&](int count) { valid &= upright.Take(count) < kTens[count]; });
  return valid ? size : 0;
}

Decimal Decimal::Decode(ByteView stored) {
  ORRERY_ASSERT(StoredSize(stored) == stored.size());
  const int fraction = static_cast<uint8_t>(stored[1]);
  const int whole = static_cast<uint8_t>(stored[0]) - fraction;
  Upright upright(stored);
  std::string digits = upright.negative ? "-" : "";
  Groups(whole, fraction).VisitAll([&](int count) {
    const std::string group = std::to_string(upright.Take(count));
    digits.append(static_cast<size_t>(count) - group.size(), '0').append(group);
  });
  return {digits, fraction};
}

/// How many digits there are before the point, behind it, and to be shown there; the sign; nine words of nine digits
/// each, in order, of which the last one before the point ends there, and the next one begins there.
void Decimal::AppendStruct(ByteView stored, int shown, Bytes& out) {
  ORRERY_ASSERT(StoredSize(stored) == stored.size());
  const int fraction = static_cast<uint8_t>(stored[1]);
  int whole = static_cast<uint8_t>(stored[0]) - fraction;
  int before_point = whole;  // Digits that are to come.
  Upright upright(stored);
  std::array<uint32_t, kWords> words{};
  size_t count = 0;
  bool zero = true;
  Groups(whole, fraction).VisitAll([&](int digits) {
    uint32_t word = upright.Take(digits);
    zero = zero && word == 0;
    if (before_point > 0) {
      before_point -= digits;
      if (zero) whole -= digits;  // Zeros in front take no word.
      if (zero) return;
    } else {
      word *= kTens[kGroup - digits];
    }
    words.at(count++) = word;
  });
  Encoder encoder(out);
  encoder.Fixed8(static_cast<uint8_t>(whole)).Fixed8(static_cast<uint8_t>(fraction));
  encoder.Fixed8(static_cast<uint8_t>(std::min(fraction, shown))).Fixed8(upright.negative && !zero ? 1 : 0);
  for (const uint32_t word : words) encoder.Fixed32(word);
}

Bytes Decimal::Encode() const {
  ORRERY_ASSERT(fits());
  const std::string& text = digits_;
  const int whole = std::max(static_cast<int>(text.size()) - fraction_, fraction_ == 0 ? 1 : 0);
  const std::string padded = std::string(static_cast<size_t>(whole + fraction_) - text.size(), '0') + text;
  Bytes bytes;
  size_t at = 0;
  Groups(whole, fraction_).VisitAll([&](int count) {
    uint32_t group = 0;
    std::from_chars(padded.data() + at, padded.data() + at + count, group);
    at += static_cast<size_t>(count);
    for (size_t i = kBytesOfDigits[count]; i > 0; --i) bytes += static_cast<char>(group >> 8 * (i - 1));
  });
  if (negative_) std::transform(bytes.begin(), bytes.end(), bytes.begin(), [](char byte) { return ~byte; });
  bytes.front() ^= kSign;
  return Bytes{static_cast<char>(whole + fraction_), static_cast<char>(fraction_)} + bytes;
}

bool Decimal::fits() const {
  return WordsOf(whole()) + WordsOf(fraction_) <= kWords;
}

double Decimal::ToReal() const {
  const std::string text = ToString();
  double real = 0;
  std::from_chars(text.data(), text.data() + text.size(), real);
  return real;
}

std::string Decimal::ToString() const {
  std::string text = digits_;
  const auto fraction = static_cast<size_t>(fraction_);
  if (text.size() <= fraction) text.insert(0, fraction + 1 - text.size(), '0');
  if (fraction > 0) text.insert(text.size() - fraction, 1, '.');
  return negative_ ? "-" + text : text;
}

Decimal Decimal::WithFraction(int fraction) const {
  if (fraction >= fraction_) return {Scaled(*this, fraction).str(), fraction};
  const Digits unit = Scaled(Decimal(1, 0), fraction_ - fraction);
  return {((Scaled(*this, fraction_) + (negative_ ? -unit : unit) / 2) / unit).str(), fraction};
}

Decimal Decimal::Shortest() const {
  if (zero()) return {};
  Decimal shortest = *this;
  while (shortest.fraction_ > 0 && shortest.digits_.back() == '0') {
    shortest.digits_.pop_back();
    --shortest.fraction_;
  }
  return shortest;
}

int Compare(const Decimal& a, const Decimal& b) {
  const int fraction = std::max(a.fraction(), b.fraction());
  return Scaled(a, fraction).compare(Scaled(b, fraction));
}

Decimal Add(const Decimal& a, const Decimal& b) {
  const int fraction = std::max(a.fraction(), b.fraction());
  return {(Scaled(a, fraction) + Scaled(b, fraction)).str(), fraction};
}

Decimal Subtract(const Decimal& a, const Decimal& b) {
  const int fraction = std::max(a.fraction(), b.fraction());
  return {(Scaled(a, fraction) - Scaled(b, fraction)).str(), fraction};
}

Decimal Multiply(const Decimal& a, const Decimal& b) {
  return {(Scaled(a, a.fraction()) * Scaled(b, b.fraction())).str(), a.fraction() + b.fraction()};
}

Decimal Divide(const Decimal& a, const Decimal& b, int increment) {
  ORRERY_ASSERT(!b.zero());
  if (a.zero()) return {0, std::min(a.fraction() + increment, Decimal::kFractionMax)};
  const int fraction = kGroup * std::max(WordsOf(a.fraction()) + WordsOf(b.fraction()),
                                         WordsOf(a.fraction() + b.fraction() + increment));
  return {(Scaled(a, fraction + b.fraction()) / Scaled(b, b.fraction())).str(), fraction};
}

}  // namespace orrery::cop
