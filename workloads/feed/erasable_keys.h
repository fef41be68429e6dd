#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "api/timestamp.h"
#include "runtime/base/bytes.h"
#include "runtime/base/function_ref.h"

namespace orrery {

/// Checks a feed consumer's copy of keys that are each written once. The keys are written in generations, and a range
/// deletion erases one generation at a time, together with its history. Nothing here suspends.
class ErasableKeys {
 public:
  using Rows = std::map<Bytes, Bytes>;

  /// The generation that is being written.
  size_t generation() const { return erasing_.size() - 1; }
  /// Whether the deletion of that generation has begun.
  bool MayBeErased(size_t generation) const { return erasing_.at(generation) != Timestamp(); }

  /// A transaction is about to write `value`. Its outcome is unknown until one of the next two is called.
  void Begin(size_t generation, const Bytes& key, Bytes value, Timestamp start);
  void Committed(const Bytes& key, Timestamp commit) { writes_.at(key).commit = commit; }
  void Failed(const Bytes& key) { writes_.at(key).has_failed = true; }

  /// Begins the deletion of the present generation, and the next one. `now` was received before the request is sent.
  /// Returns the keys that the deletion must remove, as far as it reaches.
  std::vector<Bytes> BeginErasing(Timestamp now);
  /// The deletion of `key` was acknowledged before `now` was asked for.
  void Erased(const Bytes& key, Timestamp now) { writes_.at(key).erased = now; }

  /// What a copy knows of the time before a deletion.
  enum class Past : uint8_t { kKept, kLost };
  /// Why `rows` cannot be the state of these keys at `at`; empty if they can. `may_return`: whether a late copy of the
  /// key's write may have come after its deletion.
  std::string Judge(const Rows& rows, Timestamp at, Past past, FunctionRef<bool(const Bytes& key)> may_return);

 private:
  struct Write {
    size_t generation = 0;
    Bytes value;
    Timestamp start;
    Timestamp commit = {};
    bool has_failed = false;
    Timestamp seen = {};  ///< The earliest moment at which a copy had it.
    Timestamp erased = {};
  };

  std::map<Bytes, Write> writes_;
  std::vector<Timestamp> erasing_ = {Timestamp()};  ///< By generation; zero: its deletion was not sent.
};

}  // namespace orrery
