#pragma once

#include <cstdint>

namespace orrery {

/// What all regions of a store use up together of something that the store limits. Owned by the store, outlives the
/// shares.
class Budget {
 public:
  uint64_t used() const { return used_; }

 private:
  friend class BudgetShare;
  uint64_t used_ = 0;
};

/// One region's part of it. What is used ends with the share.
class BudgetShare {
 public:
  explicit BudgetShare(Budget& budget) : budget_(budget) {}
  ~BudgetShare() { Set(0); }
  BudgetShare(const BudgetShare&) = delete;
  BudgetShare& operator=(const BudgetShare&) = delete;

  void Set(uint64_t used) {
    budget_.used_ += used - used_;
    used_ = used;
  }
  uint64_t used() const { return used_; }
  /// What all regions use.
  uint64_t total() const { return budget_.used_; }

 private:
  Budget& budget_;
  uint64_t used_ = 0;
};

/// What the regions of a store share.
struct StoreBudgets {
  Budget pending_bytes;  ///< Of commands that wait to be proposed.
  Budget blocked_bytes;  ///< Those of them whose regions first have to commit something.
  Budget log_bytes;      ///< Of logs on the disk.
};

}  // namespace orrery
