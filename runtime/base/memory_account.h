#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "runtime/base/status.h"

namespace orrery {

/// Accounts for the memory of one process against limits.memory_bytes (docs/reference/limits.md, "Memory"). It counts
/// two things: all that the process has resident, so that nothing can be forgotten, and what requests in progress are
/// charged, so that a burst is refused before it has been copied. Code that is about to hold more memory for a client
/// must check here first. Sizes are in bytes. Belongs to one event loop; nothing here suspends.
class MemoryAccount {
 public:
  /// A holder of no more is refused last, and one of 1 KiB never: so transactions can end, and operators act.
  static constexpr size_t kTinyBytes = size_t{16} << 10;

  /// `resident` measures the process; without it only charges count. There is no limit yet.
  explicit MemoryAccount(std::function<size_t()> resident = nullptr) : resident_(std::move(resident)) {}
  MemoryAccount(const MemoryAccount&) = delete;
  MemoryAccount& operator=(const MemoryAccount&) = delete;

  /// 0: there is none.
  void set_limit(size_t bytes) { limit_ = bytes; }
  size_t limit() const { return limit_; }
  /// What large holders may be charged together.
  size_t share() const;
  size_t charged() const { return charged_; }
  uint64_t refusals() const { return refusals_; }

  /// Whether the process nears its limit, so that caches should shrink.
  bool IsTight();
  /// For a buffer that is not charged, and grows to `bytes`. kBusy names the limit.
  Status CheckBuffer(size_t bytes);
  /// For a new connection beside `open` others of its listener. kBusy names the limit.
  Status CheckConnection(size_t open);

  /// One holder's share of the account, which is released on destruction.
  class Charge {
   public:
    /// `account` outlives it. Null: nothing is refused.
    explicit Charge(MemoryAccount* account = nullptr) : account_(account) {}
    ~Charge() { Clear(); }
    Charge(Charge&& other) noexcept : account_(other.account_), bytes_(std::exchange(other.bytes_, 0)) {}
    Charge& operator=(Charge&& other) noexcept {
      std::swap(account_, other.account_);
      std::swap(bytes_, other.bytes_);
      return *this;
    }

    /// kBusy, which names the limit, if there is no room for growing to `bytes`. Nothing changes then.
    Status Set(size_t bytes);
    void Clear() {
      if (account_ != nullptr && bytes_ > 0) account_->charged_ -= bytes_;
      bytes_ = 0;
    }
    size_t bytes() const { return bytes_; }

   private:
    MemoryAccount* account_;
    size_t bytes_ = 0;
  };

 private:
  Status CheckCharge(size_t bytes, size_t growth);
  /// kBusy if the process with `more` bytes would exceed `percent` of the limit.
  Status CheckResident(size_t more, size_t percent);

  std::function<size_t()> resident_;
  size_t limit_ = 0;
  size_t charged_ = 0;
  uint64_t refusals_ = 0;
};

}  // namespace orrery
