#include "embedded/database_traffic.h"

#include <vector>

#include "embedded/families.h"
#include "runtime/base/random.h"
#include "runtime/real/real_clock.h"

namespace orrery::embedded {
namespace {

/// One access in so many is sampled for the hot keys.
constexpr uint64_t kTrafficSampling = 64;
constexpr Duration kChoicePause = milliseconds(250);

/// By a hash, so that a program that takes turns between keys shows all of them.
bool IsSampled(uint64_t number) {
  return HashCombine(number, kTrafficSampling) % kTrafficSampling == 0;
}

}  // namespace

DatabaseTraffic::Counts& DatabaseTraffic::CountsOf(const std::string& family) {
  const std::lock_guard lock(mutex_);
  return counts_[family];
}

Status DatabaseTraffic::Admit(std::span<const ByteView> keys, Access access, Counts& counts,
                              std::set<Bytes>* admitted) {
  if (has_limits_.load(std::memory_order_relaxed) &&
      (admitted == nullptr || !admitted->contains(Bytes(keys.front())))) {
    const std::lock_guard lock(mutex_);
    const Instant now = RealClock().Now();
    if (hot_limit_ > 0 && now >= next_choice_) ChooseLimits(now);
    if (const auto refused = limits_.Admit(keys, now)) {
      if (IsSampled(refused_++)) hot_.Add(refused->row_key, access, now);  // Else it would cool down by being limited.
      const std::optional<FamilyKey> named = ParseFamilyKey(refused->row_key);
      return {StatusCode::kBusy, "key " + Printable(named ? named->key : refused->row_key) + " is limited to " +
                                     std::to_string(refused->per_second) + " accesses per second"};
    }
    if (admitted != nullptr && limits_.Has(keys.front())) admitted->emplace(keys.front());
  }
  std::atomic<uint64_t>& count = access == Access::kRead ? counts.reads : counts.writes;
  uint64_t number = count.fetch_add(keys.size(), std::memory_order_relaxed);
  for (const ByteView key : keys) {
    if (!IsSampled(number++)) continue;
    const std::lock_guard lock(mutex_);
    hot_.Add(key, access, RealClock().Now());
  }
  return Status::Ok();
}

Status DatabaseTraffic::LimitKey(const Bytes& key, uint32_t per_second) {
  const std::lock_guard lock(mutex_);
  named_limits_.erase(key);
  if (per_second > 0 && named_limits_.size() == kLimitedKeysMax) {
    return {StatusCode::kConflict, std::to_string(kLimitedKeysMax) + " keys are already limited: remove a limit first"};
  }
  if (per_second > 0) named_limits_[key] = per_second;
  ChooseLimits(RealClock().Now());
  return Status::Ok();
}

void DatabaseTraffic::LimitHotKeys(uint32_t per_second) {
  const std::lock_guard lock(mutex_);
  hot_limit_ = per_second;
  ChooseLimits(RealClock().Now());
}

void DatabaseTraffic::ChooseLimits(Instant now) {
  std::map<Bytes, uint32_t> chosen = named_limits_;
  if (hot_limit_ > 0) {
    for (const auto& [key, counts] : hot_.Hottest(kHotKeys, now)) chosen.emplace(key, hot_limit_);
  }
  std::vector<KeyLimit> limits;
  limits.reserve(chosen.size());
  for (const auto& [key, per_second] : chosen) limits.push_back({.row_key = key, .per_second = per_second});
  limits_.Set(limits);
  next_choice_ = now + kChoicePause;
  has_limits_ = hot_limit_ > 0 || !limits.empty();
}

void DatabaseTraffic::Report(bool is_reserved, DatabaseStatistics& statistics) {
  const std::lock_guard lock(mutex_);
  statistics.refused = refused_;
  for (const auto& [name, counts] : counts_) {
    statistics.families[name].reads = counts.reads;
    statistics.families[name].writes = counts.writes;
  }
  for (const auto& [stored, counts] : hot_.Hottest(kHotKeys, RealClock().Now())) {
    const std::optional<FamilyKey> named =
        is_reserved ? ParseFamilyKey(stored) : FamilyKey{.family = {}, .key = stored};
    if (!named) continue;
    statistics.hot_keys.push_back({.family = std::string(named->family),
                                   .key = std::string(named->key),
                                   .reads = counts.reads * kTrafficSampling,
                                   .writes = counts.writes * kTrafficSampling});
  }
}

}  // namespace orrery::embedded
