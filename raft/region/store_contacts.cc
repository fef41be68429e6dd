#include "raft/region/store_contacts.h"

namespace orrery {

void StoreContacts::Watch(const StoreLife& store, uint64_t boot) {
  Contact& contact = contacts_[Key(store)];
  contact.silent_ticks = 0;
  if (boot != 0) contact.boot = boot;
}

void StoreContacts::Heard(const StoreLife& store) {
  senders_[store.store] = store.incarnation;
  const auto found = contacts_.find(Key(store));
  if (found != contacts_.end()) found->second.silent_ticks = 0;
}

bool StoreContacts::HeardBoot(const StoreLife& store, uint64_t boot) {
  const auto found = contacts_.find(Key(store));
  if (found == contacts_.end()) return false;
  found->second.silent_ticks = 0;
  const uint64_t before = std::exchange(found->second.boot, boot);
  return before != 0 && before != boot;
}

std::vector<StoreLife> StoreContacts::Watched() const {
  std::vector<StoreLife> stores;
  stores.reserve(contacts_.size());
  for (const auto& [key, contact] : contacts_) stores.push_back(StoreLife{key.first, key.second});
  return stores;
}

StoreContacts::Due StoreContacts::Tick() {
  Due due;
  for (auto at = contacts_.begin(); at != contacts_.end();) {
    if (++at->second.silent_ticks <= silent_ticks_) {
      ++at;
      continue;
    }
    due.silent.push_back(StoreLife{at->first.first, at->first.second});
    at = contacts_.erase(at);
  }
  due.ask = ++ticks_ % ask_ticks_ == 0;
  return due;
}

}  // namespace orrery
