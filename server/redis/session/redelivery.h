#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "runtime/fiber/task.h"
#include "server/redis/commands/command.h"

namespace orrery {

class RedisService;

/// Provides at-least-once BLPOP and BRPOP for chosen lists (docs/use/redis/failover.md). The transaction of such a pop
/// also stores a receipt with the element. The connection's next command confirms the pop, and removes the receipt. A
/// process renews the receipts of its connections; any process pushes the element of an expired one back. Owned by the
/// service, which outlives it.
class RedisRedelivery {
 public:
  /// `prefixes`: of the keys of the chosen lists, in any database. Spawns its fiber.
  RedisRedelivery(RedisService& service, std::vector<std::string> prefixes);

  void set_prefixes(std::vector<std::string> prefixes) { prefixes_ = std::move(prefixes); }

 private:
  friend class RedisPopConsumer;

  void Run();
  /// Renews the receipts that this process holds, and finds the slots of expired ones. Suspends.
  Status Review(RedisTransaction& transaction, std::vector<Bytes>& expired) const;
  /// Returns the key whose element went back; nullopt if the receipt is gone or has been renewed. Suspends.
  Result<std::optional<Bytes>> PushBack(RedisTransaction& transaction, const Bytes& slot) const;

  RedisService& service_;
  std::vector<std::string> prefixes_;
  std::set<Bytes> held_;  ///< The slots of open connections with an unconfirmed pop.
  Task reviewing_;
};

/// Records and confirms the at-least-once pops of one connection, which has at most one receipt at a time.
class RedisPopConsumer final : public RedisPopRecorder {
 public:
  /// `redelivery` outlives it.
  explicit RedisPopConsumer(RedisRedelivery& redelivery) : redelivery_(redelivery) {}
  ~RedisPopConsumer() override { Abandon(); }
  RedisPopConsumer(const RedisPopConsumer&) = delete;
  RedisPopConsumer& operator=(const RedisPopConsumer&) = delete;

  bool unconfirmed() const { return redelivery_.held_.contains(slot_); }
  /// Begins each attempt at a pop, whose transaction confirms the pop before. Suspends.
  Status BeginPop(RedisTransaction& transaction);
  /// Writes the receipt for an element of the list that word `key` names, if that list is a chosen one. Suspends.
  Status Record(RedisCall& call, size_t key, bool left, const Bytes& element) override;
  /// `outcome`: of the last attempt's transaction. Does not suspend.
  void EndPop(const Status& outcome);
  /// Confirms the last pop in a transaction of its own. If that fails, the element may be delivered again.
  /// Requires: unconfirmed(). Suspends.
  void Confirm();

 private:
  /// Lets the receipt expire, if there is one.
  void Abandon();

  RedisRedelivery& redelivery_;
  Bytes slot_;  ///< Names its receipt within the cluster; empty until one is needed.
  bool recorded_ = false;
};

}  // namespace orrery
