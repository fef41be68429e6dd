#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "runtime/base/assert.h"
#include "runtime/base/bytes.h"
#include "runtime/base/function_ref.h"
#include "runtime/fiber/long_work.h"

namespace orrery {

/// What a transaction is going to do to one key.
struct BufferedWrite {
  enum class Kind : uint8_t {
    kPut,
    kErase,
    kLock,          ///< Only makes others wait, or conflicts with them.
    kMustNotExist,  ///< An insert that was erased again: the key is left alone, and must be absent all the same.
  };
  Kind kind = Kind::kPut;
  Bytes value = {};
  bool insert = false;  ///< kPut: the key must be absent.

  bool operator==(const BufferedWrite&) const = default;
};

/// What a transaction has written and not yet committed, by key, with savepoints. Suspends only where it says so.
class WriteBuffer {
 public:
  using Map = std::map<Bytes, BufferedWrite>;
  /// A moment to return to. Those taken later are void once an earlier one was returned to.
  using Savepoint = size_t;

  void Put(const Bytes& key, Bytes value) {
    const BufferedWrite* before = Find(key);
    Set(key, {.value = std::move(value), .insert = before != nullptr && MustBeAbsent(*before)});
  }
  /// False: the transaction itself has put the key there. Else whether it is absent is seen at the commit.
  [[nodiscard]] bool Insert(const Bytes& key, Bytes value) {
    const BufferedWrite* before = Find(key);
    if (before != nullptr && before->kind == BufferedWrite::Kind::kPut) return false;
    // Erased by the transaction itself: whatever was there is gone.
    const bool erased = before != nullptr && before->kind == BufferedWrite::Kind::kErase;
    Set(key, {.value = std::move(value), .insert = !erased});
    return true;
  }
  void Erase(const Bytes& key) {
    const BufferedWrite* before = Find(key);
    const bool inserted = before != nullptr && MustBeAbsent(*before);
    Set(key, {.kind = inserted ? BufferedWrite::Kind::kMustNotExist : BufferedWrite::Kind::kErase});
  }
  /// Does nothing to a key that is written anyway.
  void Lock(const Bytes& key) {
    if (Find(key) == nullptr) Set(key, {.kind = BufferedWrite::Kind::kLock});
  }

  /// nullptr if the transaction has nothing to do with the key.
  const BufferedWrite* Find(const Bytes& key) const {
    const auto found = writes_.find(key);
    return found == writes_.end() ? nullptr : &found->second;
  }
  const Map& writes() const { return writes_; }

  Savepoint Save() const { return undo_.size(); }
  /// Requires: taken of this buffer, and not void. May suspend if more than kWorkUnitsPerSlice writes are undone.
  void ReturnTo(Savepoint savepoint) {
    ORRERY_ASSERT(savepoint <= undo_.size());
    while (undo_.size() > savepoint) {
      if (undo_.size() - savepoint > kWorkUnitsPerSlice) YieldAfterWork();
      auto& [key, before] = undo_.back();
      if (before) {
        writes_[key] = std::move(*before);
      } else {
        writes_.erase(key);
      }
      undo_.pop_back();
    }
  }

  /// Makes the savepoints after `savepoint` void, and frees the values that only they could have brought back. Calls
  /// `freed(key, value)` for each. May suspend.
  void Squash(Savepoint savepoint, FunctionRef<void(ByteView, ByteView)> freed) {
    ORRERY_ASSERT(savepoint <= undo_.size());
    std::set<ByteView> seen;  // Of entries that are kept, and not moved again.
    size_t kept = savepoint;
    for (size_t next = savepoint; next < undo_.size(); ++next) {
      auto& [key, before] = undo_[next];
      YieldAfterWork();
      if (seen.contains(key)) {
        freed(key, before ? ByteView(before->value) : ByteView());
        continue;
      }
      if (kept != next) std::swap(undo_[kept], undo_[next]);
      seen.insert(undo_[kept++].first);
    }
    ClearInSlices(seen);
    for (; undo_.size() > kept; undo_.pop_back()) YieldAfterWork();
  }

  /// Frees everything, in slices; all savepoints become void. May suspend.
  void Release() {
    ClearInSlices(undo_);
    ClearInSlices(writes_);
  }

 private:
  static bool MustBeAbsent(const BufferedWrite& write) {
    return write.insert || write.kind == BufferedWrite::Kind::kMustNotExist;
  }
  void Set(const Bytes& key, BufferedWrite write) {
    const auto [place, added] = writes_.try_emplace(key);
    undo_.emplace_back(key, added ? std::nullopt : std::optional(std::move(place->second)));
    place->second = std::move(write);
  }

  Map writes_;
  std::deque<std::pair<Bytes, std::optional<BufferedWrite>>> undo_;
};

}  // namespace orrery
