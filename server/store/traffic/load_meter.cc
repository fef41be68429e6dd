#include "server/store/traffic/load_meter.h"

#include <algorithm>

namespace orrery {
namespace {

constexpr size_t kLoadSamplesMax = 64;
constexpr size_t kLoadSamplesMin = 8;
/// Where nobody takes the windows, and for requests that name regions which are not there.
constexpr size_t kLoadWindowsMax = 4096;

/// Far above a half, so that the origin does not alternate.
constexpr uint64_t kOriginPercentMin = 80;

/// The median, unless one key has so much of the load that a part would get less than a quarter.
Bytes BalancedSplitKey(std::vector<Bytes>& keys) {
  if (keys.size() < kLoadSamplesMin) return Bytes();
  std::ranges::sort(keys);
  const auto [first, behind] = std::equal_range(keys.begin(), keys.end(), keys[keys.size() / 2]);
  const auto before = static_cast<size_t>(first - keys.begin());
  const auto after = static_cast<size_t>(keys.end() - behind);
  if (std::max(before, after) * 4 < keys.size()) return Bytes();
  return before >= after ? *first : *behind;
}

}  // namespace

void LoadMeter::Add(RegionId region, ByteView row_key, uint64_t weight, Instant now, StoreId origin) {
  if (windows_.size() >= kLoadWindowsMax && !windows_.contains(region)) return;
  Window& window = windows_.try_emplace(region, Window{.began = now}).first->second;
  window.requests += weight;
  if (origin.valid()) window.requests_by_origin[origin] += weight;
  if (row_key.empty()) return;
  const uint64_t place = window.keys_seen++ < kLoadSamplesMax ? window.keys.size() : random_.Below(window.keys_seen);
  if (place >= kLoadSamplesMax) return;
  if (place == window.keys.size()) window.keys.emplace_back();
  window.keys[place] = row_key;
}

std::vector<RegionLoad> LoadMeter::Take(Instant now, Duration length, size_t most) {
  std::vector<RegionLoad> loads;
  for (auto& [region, window] : windows_) {
    if (now - window.began < length) continue;
    const auto elapsed_ms = static_cast<uint64_t>((now - window.began) / milliseconds(1));
    loads.push_back({.region = region,
                     .per_second = window.requests * 1000 / elapsed_ms,
                     .split_key = BalancedSplitKey(window.keys)});
    for (const auto& [origin, requests] : window.requests_by_origin) {
      if (requests * 100 >= window.requests * kOriginPercentMin) loads.back().origin = origin;
    }
  }
  for (const RegionLoad& load : loads) windows_.erase(load.region);
  std::ranges::stable_sort(loads, std::greater(), &RegionLoad::per_second);
  if (loads.size() > most) loads.resize(most);
  return loads;
}

}  // namespace orrery
