#pragma once

#include <cstddef>

namespace orrery {

/// Memory that clients make a process hold, against one limit. Bytes as their holders count them, not the allocator's,
/// so that decisions are deterministic. Belongs to one event loop; nothing here suspends.
class MemoryAccount {
 public:
  /// A holder of no more is never refused, so that large requests cannot keep small ones out.
  static constexpr size_t kSmallBytes = size_t{256} << 10;

  explicit MemoryAccount(size_t limit_bytes) : limit_bytes_(limit_bytes) {}
  MemoryAccount(const MemoryAccount&) = delete;
  MemoryAccount& operator=(const MemoryAccount&) = delete;

  size_t limit_bytes() const { return limit_bytes_; }
  size_t held_bytes() const { return held_bytes_; }

  /// What one holder has, until it is destroyed.
  class Charge {
   public:
    /// `account` outlives it. Null: nothing is refused.
    explicit Charge(MemoryAccount* account) : account_(account) {}
    ~Charge() { Clear(); }
    Charge(const Charge&) = delete;
    Charge& operator=(const Charge&) = delete;

    /// False, and nothing changes, if the limit has no room for growing to `bytes`.
    [[nodiscard]] bool Set(size_t bytes) {
      if (account_ != nullptr) {
        const size_t held = account_->held_bytes_ - bytes_ + bytes;
        if (bytes > bytes_ && bytes > kSmallBytes && held > account_->limit_bytes_) return false;
        account_->held_bytes_ = held;
      }
      bytes_ = bytes;
      return true;
    }
    void Clear() {
      if (account_ != nullptr) account_->held_bytes_ -= bytes_;
      bytes_ = 0;
    }
    size_t bytes() const { return bytes_; }
    /// May be null.
    const MemoryAccount* account() const { return account_; }

   private:
    MemoryAccount* account_;
    size_t bytes_ = 0;
  };

 private:
  size_t limit_bytes_;
  size_t held_bytes_ = 0;
};

}  // namespace orrery
