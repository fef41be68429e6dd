#include "client/router.h"

#include <algorithm>

#include "runtime/address_book.h"
#include "runtime/rpc/rpc_client.h"

namespace orrery {
namespace {

constexpr size_t kDelaysMax = 5;

}  // namespace

std::vector<StoreId> SilentStoresLast(const RpcClient& rpc, std::vector<StoreId> stores) {
  std::ranges::stable_partition(stores, [&rpc](StoreId store) { return !rpc.IsSilent({NodeIdOf(store)}); });
  return stores;
}

Router::Router(std::vector<StoreId> stores, AddressBook& addresses)
    : stores_(std::move(stores)), addresses_(addresses) {
  ORRERY_ASSERT(!stores_.empty());
}

StoreId Router::Target() const {
  return leader_ ? *leader_ : stores_[next_ % stores_.size()];
}

void Router::Confirm(StoreId store) {
  leader_ = store;
  following_hint_ = false;
  rejected_ = 0;
  delayed_ = 0;
  missed_ = 0;
}

void Router::Miss(StoreId store) {
  if (Target() != store) return;
  const size_t missed = missed_ + 1;
  Reject(store, std::nullopt);
  missed_ = missed;
  if (missed_ < stores_.size()) return;
  leader_ = NextUnknownStore();
  if (!leader_) missed_ = 0;
}

void Router::Hit(StoreId store) {
  missed_ = 0;
  LearnStore(store, "");
}

/// nullopt at the end of the address book; the next call starts over.
std::optional<StoreId> Router::NextUnknownStore() {
  const auto& nodes = addresses_.all();
  for (auto next = nodes.upper_bound(searched_); next != nodes.end(); ++next) {
    searched_ = next->first;
    if (const StoreId store(searched_.value()); !IsClientNode(searched_) && !Knows(store)) return store;
  }
  searched_ = NodeId();
  return std::nullopt;
}

void Router::Delay(StoreId store) {
  if (Target() == store && ++delayed_ >= kDelaysMax) Reject(store, std::nullopt);
}

void Router::Reject(StoreId store, const std::optional<ErrorDetail>& hint) {
  if (leader_ && *leader_ != store) return;  // A late answer about a store nobody asks any more.
  delayed_ = 0;
  missed_ = 0;
  const bool hinted = hint && hint->leader_store.valid() && hint->leader_store != store;
  if (hinted) LearnStore(hint->leader_store, hint->leader_address);
  if (hinted && !following_hint_) {
    leader_ = hint->leader_store;
    following_hint_ = true;
    return;
  }
  if (Target() != store) return;  // Another caller has already moved on from it.
  leader_.reset();
  following_hint_ = false;
  ++next_;
  // It may have been asked out of turn, as the leader. If it is silent, asking it again costs another timeout.
  if (!hinted && Target() == store) ++next_;
  ++rejected_;
}

void Router::Learn(const std::vector<Member>& members) {
  for (const Member& member : members) LearnStore(member.store, member.address);
}

void Router::LearnStore(StoreId store, const std::string& address) {
  if (!address.empty()) addresses_.Set(NodeIdOf(store), address);
  if (!Knows(store)) stores_.push_back(store);
}

bool Router::Knows(StoreId store) const {
  return std::ranges::find(stores_, store) != stores_.end();
}

}  // namespace orrery
