#include "raft/region/store/store_sleep.h"

#include <algorithm>

#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/log.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// Each sleeping follower asks its leader once in so many ticks whether that sleeps, too.
constexpr uint64_t kConfirmTicks = 600;

const char* Describe(WakeCause cause) {
  if (cause == WakeCause::kRestart) return "was restarted";
  return cause == WakeCause::kReturn ? "is heard again" : "is silent";
}

}  // namespace

void StoreSleep::OnNote(const StoreLife& from, const EnvelopeItem& item) {
  if (context_.contacts.HeardBoot(from, item.note.boot)) OnStoreChanged(from, WakeCause::kRestart);
  if (item.kind == EnvelopeItemKind::kPresence) {
    if (item.asks && std::ranges::count(presence_for_, from) == 0) presence_for_.push_back(from);
    return;
  }
  Peer* peer = store_.Find(item.region);
  if (peer != nullptr && peer->id() != item.note.to) peer = nullptr;
  if (item.kind == EnvelopeItemKind::kAsleep) {
    if (peer != nullptr && peer->OnMemberAsleep(from, item.note)) return;
    ORRERY_PROBE(context_.runtime.probes, "region.sleep.alone");
    const SleepNote wake{.from = item.note.to, .to = item.note.from, .term = item.note.term, .boot = context_.boot};
    return context_.transport.SendNote(from, EnvelopeItemKind::kWake, item.region, wake);
  }
  if (peer == nullptr) return;
  if (item.kind == EnvelopeItemKind::kSleep) {
    peer->OnAskedToSleep(from, item.note);
  } else {
    peer->OnOtherAwake(item.note);
  }
}

void StoreSleep::OnStoreChanged(const StoreLife& store, WakeCause cause) {
  ORRERY_LOG(context_.runtime.log, LogLevel::kInfo, "region", "store {} {}", store.store.value(), Describe(cause));
  for (const auto& [region, peer] : store_.peers()) peer->OnStoreChanged(store, cause);
}

void StoreSleep::Tick() {
  if (context_.contacts.empty()) return;
  const StoreContacts::Due due = context_.contacts.Tick();
  for (const StoreLife& store : due.silent) OnStoreChanged(store, WakeCause::kSilence);
  for (const StoreLife& store : due.long_silent) {
    const auto has_member_there = [&store](const auto& each) {
      return std::ranges::count(each.second->region().members, store, &RegionMember::life) > 0;
    };
    if (std::ranges::none_of(store_.peers(), has_member_there)) context_.contacts.Forget(store);
  }
  asks_presence_ |= due.ask;
  ConfirmSleep();
}

/// Walks the replicas, so that each has its turn once in kConfirmTicks.
void StoreSleep::ConfirmSleep() {
  for (confirm_credit_ += store_.peers().size(); confirm_credit_ >= kConfirmTicks; confirm_credit_ -= kConfirmTicks) {
    auto next = store_.peers().upper_bound(confirmed_);
    if (next == store_.peers().end()) next = store_.peers().begin();
    confirmed_ = next->first;
    next->second->ConfirmSleep();
  }
}

void StoreSleep::SendPresence() {
  for (const StoreLife& store : presence_for_) context_.transport.SendPresence(store, false, context_.boot);
  presence_for_.clear();
  if (!std::exchange(asks_presence_, false)) return;
  for (const StoreLife& store : context_.contacts.Watched())
    context_.transport.SendPresence(store, true, context_.boot);
}

}  // namespace orrery
