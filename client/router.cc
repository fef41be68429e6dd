#include "client/router.h"

#include <algorithm>

#include "runtime/address_book.h"

namespace orrery {
namespace {

constexpr size_t kDelaysMax = 5;

}  // namespace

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
}

void Router::Delay(StoreId store) {
  if (Target() == store && ++delayed_ >= kDelaysMax) Reject(store, std::nullopt);
}

void Router::Reject(StoreId store, const std::optional<ErrorDetail>& hint) {
  if (leader_ && *leader_ != store) return;  // A late answer about a store nobody asks any more.
  delayed_ = 0;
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
  if (std::find(stores_.begin(), stores_.end(), store) == stores_.end()) stores_.push_back(store);
}

}  // namespace orrery
