#include "raft/region/store/store_contacts.h"

namespace orrery {

void StoreContacts::Watch(const StoreLife& store, uint64_t boot) {
  Contact& contact = contacts_[Key(store)];
  contact.silent_ticks = 0;
  if (boot != 0) contact.boot = boot;
}

bool StoreContacts::Heard(const StoreLife& store) {
  senders_[store.store] = store.incarnation;
  const auto found = contacts_.find(Key(store));
  return found != contacts_.end() && std::exchange(found->second.silent_ticks, 0) > silent_ticks_;
}

bool StoreContacts::HeardBoot(const StoreLife& store, uint64_t boot) {
  const auto found = contacts_.find(Key(store));
  if (found == contacts_.end()) return false;
  const uint64_t before = std::exchange(found->second.boot, boot);
  return before != 0 && before != boot;
}

bool StoreContacts::IsWell(const StoreLife& store) const {
  return contacts_.contains(Key(store)) && !IsSilent(store);
}

bool StoreContacts::IsSilent(const StoreLife& store) const {
  const auto found = contacts_.find(Key(store));
  return found != contacts_.end() && found->second.silent_ticks > silent_ticks_;
}

std::vector<StoreLife> StoreContacts::Watched() const {
  std::vector<StoreLife> stores;
  stores.reserve(contacts_.size());
  for (const auto& [key, contact] : contacts_) stores.push_back(StoreLife{key.first, key.second});
  return stores;
}

StoreContacts::Due StoreContacts::Tick() {
  Due due;
  for (auto& [key, contact] : contacts_) {
    if (++contact.silent_ticks <= silent_ticks_) continue;
    const uint64_t beyond = contact.silent_ticks - silent_ticks_;
    if (beyond == 1) due.silent.push_back(StoreLife{key.first, key.second});
    if (beyond % kReviewTicks == 0) due.long_silent.push_back(StoreLife{key.first, key.second});
  }
  due.ask = ++ticks_ % ask_ticks_ == 0;
  return due;
}

}  // namespace orrery
