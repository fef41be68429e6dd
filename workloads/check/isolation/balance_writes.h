#pragma once

#include <string>
#include <vector>

#include "workloads/check/history.h"

namespace orrery::check {

/// Records the balances that a bank's transfers wrote, which its history does not hold. They help a failure report name
/// the wrong accounts; no verdict depends on them. Nothing suspends.
class BalanceWrites {
 public:
  /// Transfer `op` is about to write `balance`, whether or not it will commit.
  void Add(OpIndex op, Value account, Value balance) { writes_.push_back({op, account, balance}); }

  /// An indented line for each of the first few accounts in which `reader` saw something else than the last
  /// acknowledged write in its snapshot, or than `initial` without one. The line also names an unacknowledged or
  /// later transfer that wrote what was seen. Empty if there is no such account, or `reader` has no timestamps.
  std::string Explain(const History& history, OpIndex reader, Value initial) const;

 private:
  struct Write {
    OpIndex op = kNoOp;
    Value account;
    Value balance;
  };

  /// The line for one read at timestamp `snapshot`; empty if it saw what it should.
  std::string ExplainRead(const History& history, const MicroOp& read, uint64_t snapshot, Value initial) const;

  std::vector<Write> writes_;
};

}  // namespace orrery::check
