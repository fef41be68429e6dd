#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "workloads/redis/operations/command_operations.h"

namespace orrery {

/// The operations of RedisWorkload on a list with redelivery: push a task, pop one, and then confirm the pop or hang
/// up. A task stays available until a consumer has sent a command after receiving it, and never comes back once it was
/// confirmed in time. It comes back no sooner than 10 s after its pop, and soon after that. Each pop and confirmation
/// is compared with the receipts that the cluster has stored. Functions with an Access suspend, and fail as
/// RedisVisit::Ask.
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
  /// nullopt: the list stayed empty. `began_ms`: the cluster's time before it.
  Result<std::optional<Bytes>> Pop(const Access& access, RedisVisit& visit, uint64_t began_ms);
  /// Sends a command that is no pop, which must confirm `task`.
  Status Confirm(const Access& access, RedisVisit& visit, const Bytes& task, uint64_t began_ms);
  /// Whether the cluster has a receipt for `task`. nullopt: it does not answer soon, or the pop may have expired.
  std::optional<bool> HasReceipt(const Access& access, const Bytes& task, uint64_t began_ms) const;
  Status Audit(const Access& access);
  void Require(bool holds, const Bytes& task, std::string_view otherwise);

  Bytes key_;
  std::set<Bytes> sent_;                 ///< But for pushes that certainly had no effect.
  std::set<Bytes> pushed_;               ///< With an acknowledgement.
  std::set<Bytes> received_;             ///< By a consumer that then began another command.
  std::set<Bytes> confirmed_;            ///< Certainly, and before the pop could expire.
  std::map<Bytes, uint64_t> popped_ms_;  ///< By task: the cluster's time before its latest known delivery.
  uint64_t quiet_ms_ = 0;                ///< The cluster's time after the last consumer has hung up.
  std::optional<Instant> expired_;       ///< Since then all their receipts have been expired.
  Bytes missing_;                        ///< A task that the latest audit did not find; empty if none.
  std::string violation_;
};

}  // namespace orrery
