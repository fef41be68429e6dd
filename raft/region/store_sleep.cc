#include <algorithm>

#include "raft/region/store.h"
#include "runtime/base/probe.h"
#include "runtime/log.h"
#include "runtime/runtime.h"

// The store's part in the sleep of regions (sleep.h): it keeps in touch with the stores that they count on.

namespace orrery {
namespace {

/// Each sleeping follower asks its leader once in so many ticks whether that sleeps, too.
constexpr uint64_t kConfirmTicks = 600;

const char* Describe(WakeCause cause) {
  if (cause == WakeCause::kRestart) return "was restarted";
  return cause == WakeCause::kReturn ? "is heard again" : "is silent";
}

}  // namespace

void Store::DispatchNote(const StoreLife& from, const EnvelopeItem& item) {
  if (contacts_.HeardBoot(from, item.note.boot)) OnStoreChanged(from, WakeCause::kRestart);
  if (item.kind == EnvelopeItemKind::kPresence) {
    if (item.asks && std::ranges::count(presence_for_, from) == 0) presence_for_.push_back(from);
    return;
  }
  Peer* peer = Find(item.region);
  if (peer != nullptr && peer->id() != item.note.to) peer = nullptr;
  if (item.kind == EnvelopeItemKind::kAsleep) {
    if (peer != nullptr && peer->OnMemberAsleep(from, item.note)) return;
    ORRERY_PROBE(parts_.runtime.probes, "region.sleep.alone");
    const SleepNote wake{.from = item.note.to, .to = item.note.from, .term = item.note.term, .boot = context_.boot};
    return transport_.SendNote(from, EnvelopeItemKind::kWake, item.region, wake);
  }
  if (peer == nullptr) return;
  if (item.kind == EnvelopeItemKind::kSleep) {
    peer->OnAskedToSleep(from, item.note);
  } else {
    peer->OnOtherAwake(item.note);
  }
}

void Store::OnStoreChanged(const StoreLife& store, WakeCause cause) {
  ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "region", "store {} {}", store.store.value(), Describe(cause));
  for (auto& [region, peer] : peers_) peer->OnStoreChanged(store, cause);
}

void Store::TickContacts() {
  if (contacts_.empty()) return;
  const StoreContacts::Due due = contacts_.Tick();
  for (const StoreLife& store : due.silent) OnStoreChanged(store, WakeCause::kSilence);
  for (const StoreLife& store : due.long_silent) {
    const auto has_member_there = [&store](const auto& each) {
      return std::ranges::count(each.second->region().members, store, &RegionMember::life) > 0;
    };
    if (std::ranges::none_of(peers_, has_member_there)) contacts_.Forget(store);
  }
  asks_presence_ |= due.ask;
  ConfirmSleep();
}

/// Walks the replicas, so that each has its turn once in kConfirmTicks.
void Store::ConfirmSleep() {
  for (confirm_credit_ += peers_.size(); confirm_credit_ >= kConfirmTicks; confirm_credit_ -= kConfirmTicks) {
    auto next = peers_.upper_bound(confirmed_);
    if (next == peers_.end()) next = peers_.begin();
    confirmed_ = next->first;
    next->second->ConfirmSleep();
  }
}

/// Only where a turn takes place: a store whose loop stands still is as silent as its regions would be.
void Store::SendPresence() {
  for (const StoreLife& store : presence_for_) transport_.SendPresence(store, false, context_.boot);
  presence_for_.clear();
  if (!std::exchange(asks_presence_, false)) return;
  for (const StoreLife& store : contacts_.Watched()) transport_.SendPresence(store, true, context_.boot);
}

}  // namespace orrery
