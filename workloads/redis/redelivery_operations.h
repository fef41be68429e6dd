#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "workloads/redis/command_operations.h"

namespace orrery {

/// The operations of RedisWorkload on a list with redelivery: push a task, pop one, and then confirm the pop or hang
/// up. A task stays available until a consumer has sent a command after receiving it, and never comes back once it was
/// confirmed in time. Functions with an Access suspend, and fail as RedisVisit::Ask.
class RedeliveryOperations {
 public:
  using Access = CommandOperations::Access;
  static constexpr OperationKind kKind = OperationKind::kHold;
  /// The stores must have it in `redis.redeliver_prefixes`.
  static constexpr std::string_view kRedeliveredPrefix = "redelivered/";

  explicit RedeliveryOperations(const Bytes& prefix) : key_(Bytes(kRedeliveredPrefix) + prefix + "tasks") {}

  /// `detail` is the seed.
  Status Run(const Access& access, const Operation& operation);
  /// kTimeout: an unconfirmed task is not back in the list yet.
  Status Finish(const Access& access);
  LawReport Judge() const;

 private:
  Status Push(const Access& access, RedisVisit& visit, const Bytes& task);
  Status Consume(const Access& access, RedisVisit& visit, Random& random);
  /// nullopt: the list stayed empty.
  Result<std::optional<Bytes>> Pop(const Access& access, RedisVisit& visit);
  Status Audit(const Access& access);
  void Require(bool holds, const Bytes& task, std::string_view otherwise);

  Bytes key_;
  std::set<Bytes> sent_;       ///< But for pushes that certainly had no effect.
  std::set<Bytes> pushed_;     ///< With an acknowledgement.
  std::set<Bytes> received_;   ///< By a consumer that then began another command.
  std::set<Bytes> confirmed_;  ///< Certainly, and before the pop could expire.
  Bytes missing_;              ///< A task that the latest audit did not find; empty if none.
  std::string violation_;
};

}  // namespace orrery
