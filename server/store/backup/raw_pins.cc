#include "server/store/backup/raw_pins.h"

#include <algorithm>

#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr TunableDuration kUnconfirmedPinHold("timeout.server.backup.unconfirmed_pin", seconds(10), milliseconds(5));
constexpr Duration kPinExpiryTick = milliseconds(100);
constexpr size_t kReleasedCutsMax = 64;

}  // namespace

RawPins::RawPins(Runtime& runtime) : runtime_(runtime), random_(runtime.random.Split("raw pins")) {}

Result<uint64_t> RawPins::Add(uint64_t cut, RawPin pin, std::shared_ptr<void> pause, Instant pause_ends) {
  if (held_.size() >= kPinsMax) return Status(StatusCode::kBusy, "too many regions are pinned for backups");
  const uint64_t id = random_.NextU64() | 1;
  ids_[NameOf(cut, pin.snapshot.region())] = id;
  held_[id] = Held{.cut = cut,
                   .pin = std::make_shared<const RawPin>(std::move(pin)),
                   .pause = std::move(pause),
                   .pause_ends = pause_ends,
                   .expires = pause_ends + kUnconfirmedPinHold.Get()};
  ORRERY_ASSERT(ids_.size() == held_.size());
  ORRERY_ASSERT(!WasReleased(cut));
  if (!std::exchange(is_expiring_, true)) expiring_ = runtime_.domain.Spawn("raw pins", [this] { Expire(); });
  added_.NotifyAll();
  return id;
}

uint64_t RawPins::FindOf(uint64_t cut, const Region& region) const {
  const auto found = ids_.find(NameOf(cut, region));
  return found == ids_.end() ? 0 : found->second;
}

void RawPins::Drop(uint64_t id) {
  const auto found = held_.find(id);
  if (found == held_.end()) return;
  ids_.erase(NameOf(found->second.cut, found->second.pin->snapshot.region()));
  held_.erase(found);
}

size_t RawPins::DropIf(FunctionRef<bool(const Held&)> is_dropped) {
  std::vector<uint64_t> dropped;
  for (const auto& [id, held] : held_) {
    if (is_dropped(held)) dropped.push_back(id);
  }
  for (const uint64_t id : dropped) Drop(id);
  return dropped.size();
}

std::shared_ptr<const RawPin> RawPins::Find(uint64_t id) const {
  const auto found = held_.find(id);
  return found == held_.end() ? nullptr : found->second.pin;
}

bool RawPins::IsConfirmed(uint64_t id) const {
  const auto found = held_.find(id);
  return found != held_.end() && found->second.confirmed;
}

bool RawPins::WasReleased(uint64_t cut) const {
  return std::find(released_.begin(), released_.end(), cut) != released_.end();
}

void RawPins::Confirm(uint64_t id, Duration hold) {
  const auto found = held_.find(id);
  if (found == held_.end()) return;
  found->second.confirmed = true;
  found->second.pause.reset();
  found->second.expires =
      runtime_.clock.Now() + TunableDuration("timeout.server.backup.pin", hold, milliseconds(20)).Get();
}

void RawPins::Renew(uint64_t cut, Duration hold) {
  for (auto& [id, held] : held_) {
    if (held.cut == cut && held.confirmed) held.expires = runtime_.clock.Now() + hold;
  }
}

void RawPins::Release(uint64_t cut) {
  DropIf([cut](const Held& held) { return held.cut == cut; });
  if (WasReleased(cut)) return;
  if (released_.size() >= kReleasedCutsMax) released_.pop_front();
  released_.push_back(cut);
}

void RawPins::Expire() {
  while (true) {
    added_.Await([this] { return !held_.empty(); });
    runtime_.scheduler.SleepFor(kPinExpiryTick);
    const Instant now = runtime_.clock.Now();
    if (DropIf([now](const Held& held) { return held.expires <= now; }) > 0) {
      ORRERY_PROBE(runtime_.probes, "server.backup.pin_expired");
    }
    for (auto& [id, held] : held_) {
      if (held.pause == nullptr || now + kPinExpiryTick <= held.pause_ends) continue;
      ORRERY_PROBE(runtime_.probes, "server.backup.pause_expired");
      held.pause.reset();
    }
  }
}

}  // namespace orrery
