#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <type_traits>

/// What ci/mutate inserts into its copies of the sources. Each helper behaves like the code that it wraps unless its
/// mutant is the active one, and counts how often the mutant would have differed. The product never includes this.
namespace orrery::mutant {

/// Counts one evaluation of the mutant. Returns whether it `differs` and is active.
bool Visit(size_t id, bool differs);

constexpr bool Fires(size_t id, bool differs) {
  return !std::is_constant_evaluated() && Visit(id, differs);
}

/// A condition or an operand that the mutant replaces by `forced`. It is still evaluated.
constexpr bool Force(size_t id, bool forced, bool value) {
  return Fires(id, value != forced) ? forced : value;
}

/// A condition that the mutant inverts.
constexpr bool Negate(size_t id, bool value) {
  return value != Fires(id, true);
}

/// The right side of an assignment that the mutant drops.
template <class T>
constexpr T Store(size_t id, const T& old, std::type_identity_t<T> value) {
  return Fires(id, old != value) ? old : value;
}

/// Braces evaluate the operands from left to right, which the arguments of a call would not.
template <class Left, class Right>
struct Operands {
  const Left& left;
  const Right& right;
};
template <class Left, class Right>
Operands(const Left&, const Right&) -> Operands<Left, Right>;

/// A comparison whose result the mutant inverts for equal operands.
template <class Compare, class Left, class Right>
constexpr bool Boundary(size_t id, Compare compare, Operands<Left, Right> both) {
  return compare(both.left, both.right) != Fires(id, both.left <= both.right && both.left >= both.right);
}

/// The comparator of std::min or std::max. Both return their second argument if it says true.
class Order {
 public:
  constexpr Order& Keep(size_t id, bool second) {
    sides_[second ? 1 : 0] = {.id = id, .mutated = true};
    return *this;
  }

  template <class T>
  constexpr bool operator()(const T& a, const T& b) const {
    const bool less = a < b;
    const bool first = sides_[0].mutated && Fires(sides_[0].id, less);
    const bool second = sides_[1].mutated && Fires(sides_[1].id, b < a);
    return second || (less && !first);
  }

 private:
  struct Side {
    size_t id = 0;
    bool mutated = false;
  };
  std::array<Side, 2> sides_;
};

}  // namespace orrery::mutant
