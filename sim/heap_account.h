#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace orrery::sim {

/// Counts the bytes of operator new that one node has allocated and nobody has freed. sim/interpose does the counting,
/// so without it, as under sanitizers, all counts are 0. Not part of the fingerprint: sizes differ between builds.
class HeapAccount {
 public:
  /// 0 is nobody's.
  using Id = uint16_t;

  /// Ids are used again after 65,535 accounts.
  HeapAccount() : id_(static_cast<Id>(opened_++ % (kAccounts - 1) + 1)) { uses_[id_] = {}; }

  Id id() const { return id_; }
  uint64_t held_bytes() const { return static_cast<uint64_t>(std::max<int64_t>(uses_[id_].held, 0)); }
  uint64_t peak_bytes() const { return static_cast<uint64_t>(uses_[id_].peak); }

  /// While it lives, this thread's allocations are charged to an account. Nests.
  class Scope {
   public:
    explicit Scope(Id id) : outer_(std::exchange(current_, id)) {}
    ~Scope() { current_ = outer_; }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    Id outer_;
  };

  /// How many blocks were ever charged to the account of the present scope.
  static uint64_t Allocations() { return uses_[current_].allocations; }

  /// Their bytes.
  static uint64_t AllocatedBytes() { return uses_[current_].allocated_bytes; }

  /// For the allocator. Returns the id to give to Release.
  static Id Charge(size_t bytes) {
    if (current_ == 0) return 0;
    Use& use = uses_[current_];
    ++use.allocations;
    use.allocated_bytes += bytes;
    use.held += static_cast<int64_t>(bytes);
    use.peak = std::max(use.peak, use.held);
    return current_;
  }
  static void Release(Id id, size_t bytes) {
    if (id != 0) uses_[id].held -= static_cast<int64_t>(bytes);
  }

 private:
  static constexpr size_t kAccounts = size_t{1} << 16;
  struct Use {
    int64_t held;
    int64_t peak;
    uint64_t allocations;
    uint64_t allocated_bytes;
  };

  static inline std::array<Use, kAccounts> uses_;
  static inline size_t opened_ = 0;
  static inline thread_local Id current_ = 0;

  Id id_;
};

}  // namespace orrery::sim
