#pragma once

#include <google/protobuf/message.h>

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <optional>
#include <string_view>

#include "runtime/base/bytes.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/random.h"

namespace orrery {

/// Fills protobuf messages of any type by reflection. A subclass chooses the values. It is asked for them field by
/// field, in the order of their declaration and depth first, so its draws have a fixed order. Does not suspend.
class MessageFiller {
 public:
  virtual ~MessageFiller() = default;

 protected:
  using Field = google::protobuf::FieldDescriptor;

  /// Adds as many values to each field of `message` as `count_of` says. `index` is the place of `message` in its list.
  /// Requires: the chosen values are valid on the wire.
  void FillFields(google::protobuf::Message& message, size_t index, FunctionRef<size_t(const Field&)> count_of);

  static bool NameIsOneOf(std::string_view name, std::initializer_list<std::string_view> names) {
    return std::ranges::find(names, name) != names.end();
  }

 private:
  /// Fills a nested message, usually with FillFields. `index` is its place in its list.
  virtual void FillMessage(google::protobuf::Message& message, size_t index) = 0;
  /// The value of an integer, a flag or an enumeration; nullopt leaves it out. `index` is the place of the value in its
  /// list plus that of its message.
  virtual std::optional<uint64_t> NumberOf(const Field& field, size_t index) = 0;
  /// The value of a string or of bytes. `index` is as for NumberOf.
  virtual Bytes BytesOf(const Field& field, size_t index) = 0;
};

/// One element, drawn evenly. Requires: there is one.
template <class Values>
auto DrawOneOf(Random& random, const Values& values) {
  return *std::next(std::begin(values), static_cast<ptrdiff_t>(random.Below(std::size(values))));
}

}  // namespace orrery
