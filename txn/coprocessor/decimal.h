#pragma once

#include <concepts>
#include <string>

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"

namespace orrery::cop {

/// SQL's DECIMAL: a number with so many digits behind the point. Columns have 65 digits at most; intermediate
/// results have TiDB's nine words of nine digits.
class Decimal {
 public:
  static constexpr int kDigitsMax = 65;
  static constexpr int kFractionMax = 30;  ///< Of them behind the point.
  static constexpr size_t kStructSize = 40;

  Decimal() = default;
  /// `digits` / 10^`fraction`.
  Decimal(std::integral auto digits, int fraction) : Decimal(std::to_string(digits), fraction) {}
  /// The same. Requires: `digits` is one or more decimal digits, possibly after a minus sign.
  Decimal(std::string_view digits, int fraction);

  /// How many bytes at the front of `stored` are a decimal: its precision and fraction in a byte each, then the digits,
  /// nine of them in four bytes and fewer in fewer. 0: they are none.
  static size_t StoredSize(ByteView stored);
  /// Requires: StoredSize is all of it.
  static Decimal Decode(ByteView stored);
  /// Requires: fits().
  Bytes Encode() const;
  /// Appends a stored one as TiDB has it in memory: kStructSize bytes, to be displayed with at most `shown` fractional
  /// digits. Requires: StoredSize is all of it.
  static void AppendStruct(ByteView stored, int shown, Bytes& out);

  /// Whether it can be encoded.
  bool fits() const;
  double ToReal() const;
  std::string ToString() const;
  /// With fewer digits behind the point, or more zeros; halves go away from zero.
  Decimal WithFraction(int fraction) const;
  /// Without zeros at the end of the fraction.
  Decimal Shortest() const;
  /// Without sign, point and leading zeros; empty for zero.
  const std::string& digits() const { return digits_; }
  bool zero() const { return digits_.empty(); }
  bool negative() const { return negative_; }
  /// The number of digits before the point, without leading zeros.
  int whole() const;
  int fraction() const { return fraction_; }

 private:
  std::string digits_;
  bool negative_ = false;
  int fraction_ = 0;
};

/// Below 0: `a` is less.
int Compare(const Decimal& a, const Decimal& b);
// These three are exact.
Decimal Add(const Decimal& a, const Decimal& b);
Decimal Subtract(const Decimal& a, const Decimal& b);
Decimal Multiply(const Decimal& a, const Decimal& b);
/// As MySQL and TiDB divide within an expression: truncated after whole words of nine digits, enough for the fractions
/// of both operands and `increment` (div_precision_increment) more. Requires: `b` is not 0.
Decimal Divide(const Decimal& a, const Decimal& b, int increment);

}  // namespace orrery::cop
