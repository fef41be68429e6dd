#pragma once

#include <string>

#include "workloads/redis/operations/command_operations.h"

namespace orrery {

/// The operation of RedisWorkload that looks for any sign of batches, forwarding or retries. Several connections, at
/// any stores, use three fresh keys at once with commands, EXEC and scripts, while some keys expire and a subscriber
/// listens. JudgeSequential has to explain all that they saw; exactly, if no fault or election came between.
/// Some of the operations are CheckReadOrder instead.
class SequentialOperations {
 public:
  static constexpr OperationKind kKind = OperationKind::kReadLatest;

  explicit SequentialOperations(Bytes prefix) : prefix_(std::move(prefix)) {}

  /// `detail` is the seed. Suspends, and fails as RedisVisit::Ask.
  Status Run(const CommandOperations::Access& access, const Operation& operation);
  /// Does not suspend.
  LawReport Judge() const;

 private:
  Bytes prefix_;
  std::string violation_;
  std::string misplaced_read_;
};

}  // namespace orrery
