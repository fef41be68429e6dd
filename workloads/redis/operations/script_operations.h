#pragma once

#include <set>
#include <string>

#include "workloads/redis/operations/command_operations.h"

namespace orrery {

/// The operations of RedisWorkload that run Lua scripts, on keys that they do not declare. A transfer keeps the total
/// of the accounts, draws a number that nobody else gets, and publishes at most once, to channels of
/// the kind that it names. A monitor sees it once, however often it was tried. A loaded script runs at any store, as
/// does the latest code of a function, and one that exceeds a limit has no effect. Functions with an Access suspend,
/// and fail as RedisVisit::Ask.
class ScriptOperations {
 public:
  using Access = CommandOperations::Access;
  static constexpr OperationKind kKind = OperationKind::kTransfer;

  explicit ScriptOperations(const Bytes& prefix) : prefix_(prefix + "script/") {}

  /// `detail` is the seed.
  Status Run(const Access& access, const Operation& operation);
  Status Finish(const Access& access);
  LawReport Judge() const;

 private:
  /// `token` is unique to the operation.
  Status Transfer(const Access& access, RedisVisit& visit, const Bytes& token, Random& random);
  Status LoadAndRunElsewhere(const Access& access, RedisVisit& visit, const Bytes& token);
  Status ReplaceAndCallElsewhere(const Access& access, RedisVisit& visit, const Bytes& token);
  Status ExceedLimit(const Access& access, RedisVisit& visit, const char* script);
  Status Audit(const Access& access, RedisVisit& visit);
  void Require(bool holds, const std::string& otherwise);

  Bytes prefix_;
  int64_t transfers_sent_ = 0;  ///< The number of transfers sent, excluding those that definitely had no effect.
  std::set<int64_t> numbers_;
  std::string violation_;
};

}  // namespace orrery
