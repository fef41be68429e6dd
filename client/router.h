#pragma once

#include <optional>
#include <vector>

#include "api/kv_api.h"
#include "runtime/base/ids.h"

namespace orrery {

class AddressBook;
class RpcClient;

/// Moves the stores that are silent for `rpc` to the end, so that a new client of a process does not wait for those
/// that have kept its earlier clients waiting.
std::vector<StoreId> SilentStoresLast(const RpcClient& rpc, std::vector<StoreId> stores);

/// Remembers which store leads, and whom to ask when nobody knows. One per client; never suspends.
class Router {
 public:
  /// Requires: !stores.empty().
  Router(std::vector<StoreId> stores, AddressBook& addresses);

  /// The store to ask next: the believed leader, else the known stores in turn.
  StoreId Target() const;

  /// `store` answered as the leader.
  void Confirm(StoreId store);
  /// `store` did not lead or did not answer. `hint` may name the leader; it is followed once, so that two
  /// stores that point at each other do not keep a client in a circle.
  void Reject(StoreId store, const std::optional<ErrorDetail>& hint);
  /// As Reject, for requests that any store of the cluster may answer or redirect. After a round of nothing but misses,
  /// the other stores of the address book are asked in turn: the known ones may all have been removed.
  void Miss(StoreId store);
  /// `store` answered such a request, and is a known store from now on.
  void Hit(StoreId store);
  /// `store` was too busy to say whether it leads. It is asked again, but not for ever: it may have lost the lead long
  /// ago, its disk standing still.
  void Delay(StoreId store);
  /// Learns stores and addresses from a member list; forgets none.
  void Learn(const std::vector<Member>& members);

  /// True if every store was asked since the last that answered as the leader: perhaps none of them is the right one.
  bool AskedAll() const { return rejected_ >= stores_.size(); }

  const std::vector<StoreId>& stores() const { return stores_; }

 private:
  void LearnStore(StoreId store, const std::string& address);
  bool Knows(StoreId store) const;
  std::optional<StoreId> NextUnknownStore();

  std::vector<StoreId> stores_;
  AddressBook& addresses_;
  std::optional<StoreId> leader_;
  bool following_hint_ = false;
  size_t next_ = 0;
  size_t rejected_ = 0;  ///< Since the last Confirm.
  size_t delayed_ = 0;   ///< Since the last other answer.
  size_t missed_ = 0;    ///< In a row.
  NodeId searched_;      ///< How far Miss has come in the address book.
};

}  // namespace orrery
