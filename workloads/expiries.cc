#include "workloads/expiries.h"

namespace orrery {
namespace {

uint64_t ExpiryMs(uint64_t written_ms, uint64_t ttl_s) {
  return written_ms == UINT64_MAX ? UINT64_MAX : ((written_ms + 999) / 1000 + ttl_s) * 1000;
}

}  // namespace

ClusterTime::Mark Expiries::Begin(const ClusterTime* time) {
  time_ = time;
  return time == nullptr ? ClusterTime::Mark() : time->mark();
}

void Expiries::Write(check::Value key, check::Value value, uint64_t ttl_s) {
  if (ttl_s == 0) return;
  if (time_ == nullptr) {
    recorder_.MayVanish(key, value);
    return;
  }
  const auto [entry, added] = values_.try_emplace(
      {key.code(), value.code()}, Expiring{.key = key, .value = value, .ttl_s = ttl_s, .began = time_->mark()});
  ORRERY_ASSERT(added);
  protected_.push_back(&entry->second);
}

/// A write without an answer may still reach a store that falls behind later.
uint64_t Expiries::EarliestMs(const Expiring& value) const {
  return value.earliest_ms != 0 ? value.earliest_ms : ExpiryMs(time_->SlowestKnownSince(value.began), value.ttl_s);
}

void Expiries::Written(check::Value key, check::Value value) {
  const auto entry = values_.find({key.code(), value.code()});
  if (entry == values_.end()) return;
  entry->second.earliest_ms = EarliestMs(entry->second);
  entry->second.latest_ms = ExpiryMs(time_->fastest_ms(), entry->second.ttl_s);
}

void Expiries::Advance() {
  std::erase_if(protected_, [this](const Expiring* value) {
    if (time_->fastest_ms() < EarliestMs(*value)) return false;
    recorder_.MayVanish(value->key, value->value);
    return true;
  });
}

void Expiries::Saw(const ClusterTime::Mark& began, check::Value key, check::Value value) {
  const auto entry = values_.find({key.code(), value.code()});
  if (entry == values_.end() || !overdue_.empty()) return;
  if (entry->second.latest_ms == 0) {  // Its write has no answer, but has taken effect by now.
    entry->second.latest_ms = ExpiryMs(time_->fastest_ms(), entry->second.ttl_s);
    return;
  }
  const uint64_t now_ms = time_->SlowestSince(began);
  if (now_ms < entry->second.latest_ms) return;
  const check::ValueTable& names = recorder_.history().values();
  overdue_ = "register " + names.ToString(key) + " still held " + names.ToString(value) + " when every store was " +
             std::to_string(now_ms - entry->second.latest_ms) + " ms or more past the end of its TTL of " +
             std::to_string(entry->second.ttl_s) + " s";
}

}  // namespace orrery
