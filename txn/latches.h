#pragma once

#include <map>
#include <memory>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/time.h"
#include "runtime/fiber/mutex.h"

namespace orrery::txn {

/// Who may decide on a key: one command at a time, from before it reads until what it has proposed is applied or its
/// term is lost. Of one store. Longest waiter next.
class Latches {
 public:
  /// Keys that commands hold or wait for, at most; beyond, kBusy.
  explicit Latches(size_t keys_max) : keys_max_(keys_max) {}
  Latches(const Latches&) = delete;
  Latches& operator=(const Latches&) = delete;

 private:
  struct Latch {
    Mutex mutex;
    size_t users = 0;  ///< Who holds it and who waits.
  };
  using Map = std::map<Bytes, Latch, std::less<>>;

 public:
  /// Keys held; lets go of them when it is destroyed, which does not suspend. The latches outlive it.
  class Hold {
   public:
    Hold(Hold&& other) noexcept = default;
    Hold& operator=(Hold&&) = delete;
    ~Hold();

    bool empty() const { return used_.empty(); }
    /// Its least and its greatest key. Require: !empty().
    const Bytes& first() const { return used_.front()->first; }
    const Bytes& last() const { return used_.back()->first; }

   private:
    friend class Latches;
    explicit Hold(Latches& latches) : latches_(&latches) {}

    Latches* latches_;
    std::vector<Map::iterator> used_;  ///< In order of key; all but perhaps the last one are held.
    size_t held_ = 0;
  };

  /// Waits until all of `keys` are free; each may be named more than once. kBusy, kTimeout. Suspends.
  Result<Hold> Take(std::vector<Bytes> keys, Deadline deadline);

  /// Whether a key of [begin, last] is held or waited for.
  bool HasAny(ByteView begin, ByteView last) const {
    const auto first = latches_.lower_bound(begin);
    return first != latches_.end() && first->first <= last;
  }
  /// Grows whenever keys are released.
  uint64_t releases() const { return releases_; }
  /// Held or waited for.
  size_t keys() const { return latches_.size(); }

 private:
  size_t keys_max_;
  Map latches_;
  uint64_t releases_ = 0;
};

}  // namespace orrery::txn
