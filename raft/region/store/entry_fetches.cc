#include "raft/region/store/entry_fetches.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "raft/region/peer.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/network.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// Reads of old entries at a time; more wait.
constexpr size_t kFetchesMax = 2;

}  // namespace

EntryFetches::EntryFetches(Runtime& runtime, const RegionOptions& options, Fetch fetch)
    : runtime_(runtime),
      options_(options),
      fetch_(std::move(fetch)),
      reading_(runtime.domain, "store fetches", kFetchesMax) {}

/// If several followers need the entries, the one with the shortest queue sets the pace. If none does, they are to be
/// applied here, and no queue holds them up.
void EntryFetches::Add(const Peer& peer, const OldEntries::Wish& wish) {
  const std::vector<RegionMember>& members = peer.region().members;
  StoreId to;
  for (const raft::Progress& follower : peer.raft().progress()) {
    if (follower.next != wish.begin || follower.peer == peer.id()) continue;
    const auto member = std::ranges::find(members, follower.peer, &RegionMember::peer);
    if (member == members.end()) continue;
    if (!to.valid() || QueuedBytes(member->life.store) < QueuedBytes(to)) to = member->life.store;
  }
  receivers_[to].waiting.push_back({peer.region_id(), wish});
}

void EntryFetches::BeginSome() {
  while (!reading_.full()) {
    Receiver* const receiver = NextReceiver();
    if (receiver == nullptr) return;
    const Read read = receiver->waiting.front();
    receiver->waiting.pop_front();
    receiver->last_begun = runtime_.clock.Now();
    const FiberName name("fetch", HashCombine(read.region.value(), read.wish.begin.value()));
    // False only if the domain is killed.
    (void)reading_.TrySpawn(name, [this, read] { fetch_(read.region, read.wish); });
  }
}

size_t EntryFetches::QueuedBytes(StoreId to) const {
  return to.valid() ? runtime_.network.QueuedBytes(Endpoint{NodeIdOf(to)}) : 0;
}

/// Half of a queue is left to new writes. If those keep it fuller, a read still begins once per tick.
EntryFetches::Receiver* EntryFetches::NextReceiver() {
  Receiver* next = nullptr;
  for (auto& [store, receiver] : receivers_) {
    if (receiver.waiting.empty() || (next != nullptr && next->last_begun <= receiver.last_begun)) continue;
    const bool is_overdue = receiver.last_begun + options_.tick <= runtime_.clock.Now();
    if (is_overdue || QueuedBytes(store) <= options_.send_queue_bytes_max / 2) {
      next = &receiver;
    } else {
      ORRERY_PROBE(runtime_.probes, "region.log.fetch_waits");
    }
  }
  return next;
}

}  // namespace orrery
