#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "server/redis/data/layout.h"
#include "workloads/redis/operations/command_operations.h"
#include "workloads/redis/reference.h"

namespace orrery {

/// The operation of RedisWorkload on strings in pages, sparse lists and indexed sorted sets. Each client keeps one
/// value of each kind, and every reply must be that of a reference which stores them in the simple layout. After an
/// unknown outcome the next replies must fit the value before or after it. In the first case the write may still
/// arrive, so the client moves on to a fresh key.
class LargeValueOperations {
 public:
  static constexpr OperationKind kKind = OperationKind::kCleanUp;

  explicit LargeValueOperations(Bytes prefix) : prefix_(std::move(prefix)) {}

  /// `detail` is the seed. Suspends, and fails as RedisVisit::Ask.
  Status Run(const CommandOperations::Access& access, const Operation& operation);
  /// Does not suspend.
  LawReport Judge() const;

 private:
  struct Value {
    Bytes key;
    RedisReference reference{0, RedisReference::Layout::kSimple};
    std::optional<RedisReference> if_applied;  ///< Set while the outcome of a write is unknown.
  };

  Bytes prefix_;
  std::map<std::pair<uint32_t, RedisType>, Value> values_;  ///< By client.
  std::string violation_;
};

}  // namespace orrery
