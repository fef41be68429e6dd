#include "workloads/expiries.h"

#include <fmt/core.h>

#include <algorithm>

namespace orrery {
namespace {

uint64_t ExpiryMs(uint64_t written_ms, uint64_t ttl_s) {
  return ExpiryBounds::EndOf((std::min(written_ms, ExpiryBounds::kNever) + 999) / 1000 * 1000, ttl_s);
}

}  // namespace

uint64_t ExpiryBounds::EndOf(uint64_t start_ms, uint64_t ttl_s) {
  return static_cast<uint64_t>(std::min<__int128>(start_ms + __int128{ttl_s} * 1000, kNever));
}

std::string ExpiryBounds::ToString() const {
  if (earliest_ms == latest_ms) return fmt::format("at {} ms", earliest_ms);
  return fmt::format("between {} and {} ms", earliest_ms, latest_ms);
}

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
  if (value.expiry.earliest_ms != 0) return value.expiry.earliest_ms;
  return ExpiryMs(time_->SlowestKnownSince(value.began), value.ttl_s);
}

void Expiries::Written(check::Value key, check::Value value) {
  const auto entry = values_.find({key.code(), value.code()});
  if (entry == values_.end()) return;
  entry->second.expiry.earliest_ms = EarliestMs(entry->second);
  entry->second.expiry.latest_ms = ExpiryMs(time_->fastest_ms(), entry->second.ttl_s);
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
  if (entry->second.expiry.latest_ms == ExpiryBounds::kNever) {
    // Its write has no answer, but has taken effect by now.
    entry->second.expiry.latest_ms = ExpiryMs(time_->fastest_ms(), entry->second.ttl_s);
    return;
  }
  const uint64_t now_ms = time_->SlowestSince(began);
  if (now_ms < entry->second.expiry.latest_ms) return;
  const check::ValueTable& names = recorder_.history().values();
  overdue_ = "register " + names.ToString(key) + " still held " + names.ToString(value) + " when every store was " +
             std::to_string(now_ms - entry->second.expiry.latest_ms) + " ms or more past the end of its TTL of " +
             std::to_string(entry->second.ttl_s) + " s";
}

}  // namespace orrery
