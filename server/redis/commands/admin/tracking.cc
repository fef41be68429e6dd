#include "server/redis/commands/admin/tracking.h"

#include <algorithm>

#include "api/protocol/resp/redis_connection.h"
#include "runtime/base/tunable_size.h"
#include "server/redis/commands/shared.h"
#include "server/redis/data/access.h"

namespace orrery {
namespace {

constexpr TunableSize kTrackedBytesMax("size.redis.tracked_bytes", size_t{64} << 20);
constexpr size_t kTrackedClientBytes = 48;

/// With its place among the expiries.
size_t TrackedKeyBytes(const Bytes& place) {
  return 2 * (place.size() + kRedisRowOverheadBytes);
}

Bytes KeyAtPlace(const Bytes& place) {
  return ParseRedisPlace(place).value().key;
}

}  // namespace

RedisTrackingMode* RedisTracking::ModeOf(uint64_t client) {
  const auto found = modes_.find(client);
  return found == modes_.end() ? nullptr : &found->second;
}

void RedisTracking::Start(uint64_t client, RedisTrackingMode mode) {
  if (mode.broadcasts) broadcasting_.insert(client);
  modes_[client] = std::move(mode);
}

/// Its number stays in the entries until they go.
void RedisTracking::Stop(uint64_t client) {
  broadcasting_.erase(client);
  modes_.erase(client);
}

bool RedisTracking::MayRead(uint64_t client, const Bytes& place) const {
  if (shared_.authority == nullptr) return true;
  const auto peer = shared_.peers.find(client);
  if (peer == shared_.peers.end()) return false;
  const Result<std::shared_ptr<const Rights>> rights = shared_.authority->RightsOf(peer->second.choices->principal);
  return rights.ok() && CheckRedisRow(**rights, place, kMayRead).ok();
}

std::optional<RedisTracking::Lookup> RedisTracking::Register(uint64_t client, const Bytes& place) {
  YieldAfterWork(1 + WorkOfBytes(place.size()));
  if (place.size() > kKeyBytesMax) return std::nullopt;  // Nobody can write it.
  if (!MayRead(client, place)) {
    // It must not learn of changes, but a grant may arrive before its read.
    const Bytes key = KeyAtPlace(place);
    Send(client, &key, {});
    return std::nullopt;
  }
  while (kTrackedBytesMax.ReachedBy(bytes_)) {
    if (shared_.probes != nullptr) ORRERY_PROBE(*shared_.probes, "redis.tracking.evicted");
    const auto next = entries_.upper_bound(place);
    Invalidate(Bytes((next == entries_.end() ? entries_.begin() : next)->first));
  }
  const auto [at, is_new] = entries_.try_emplace(place, Entry{.number = ++entries_made_});
  Entry& entry = at->second;
  if (RedisTrackingMode* const mode = ModeOf(client)) mode->is_emptied = false;
  if (is_new) bytes_ += TrackedKeyBytes(place);
  if (entry.clients.insert(client).second) bytes_ += kTrackedClientBytes;
  if (!is_new && entry.lookups == 0) return std::nullopt;
  ++entry.lookups;
  return Lookup{.place = place, .entry = entry.number};
}

void RedisTracking::Complete(const Lookup& lookup, Timestamp read_at, uint64_t expires_ms) {
  const auto at = entries_.find(lookup.place);
  if (at == entries_.end() || at->second.number != lookup.entry) return;
  Entry& entry = at->second;
  ORRERY_ASSERT(entry.lookups > 0);
  --entry.lookups;
  entry.read_at = std::min(entry.read_at, read_at);
  if (expires_ms >= entry.expires_ms) return;
  expiries_.erase({entry.expires_ms, lookup.place});
  entry.expires_ms = expires_ms;
  expiries_.emplace(expires_ms, lookup.place);
}

void RedisTracking::OnChange(const Bytes& place, Timestamp commit) {
  if (const auto at = entries_.find(place); at != entries_.end()) {
    if (at->second.lookups > 0 || commit > at->second.read_at) Invalidate(place);
  }
  if (broadcasting_.empty()) return;
  const Bytes key = KeyAtPlace(place);
  for (auto next = broadcasting_.begin(); next != broadcasting_.end();) {
    const uint64_t client = *next;
    const std::set<Bytes>& prefixes = modes_.at(client).prefixes;
    const auto behind = prefixes.upper_bound(key);
    if (behind != prefixes.begin() && key.starts_with(*std::prev(behind)) && MayRead(client, place)) {
      Send(client, &key, {.place = &place});
    }
    YieldAfterWork();
    next = broadcasting_.upper_bound(client);
  }
}

void RedisTracking::OnTime(uint64_t now_ms) {
  while (!expiries_.empty() && expiries_.begin()->first <= now_ms) Invalidate(Bytes(expiries_.begin()->second));
}

void RedisTracking::OnOwnWrite(uint64_t client, const Bytes& place) {
  YieldAfterWork(1 + WorkOfBytes(place.size()));
  const auto at = entries_.find(place);
  if (at == entries_.end() || at->second.clients.erase(client) == 0) return;
  bytes_ -= kTrackedClientBytes;
  const Bytes key = KeyAtPlace(place);
  Send(client, &key, {});
}

void RedisTracking::Invalidate(const Bytes& place) {
  auto entry = entries_.extract(place);
  if (entry.empty()) return;
  expiries_.erase({entry.mapped().expires_ms, place});
  bytes_ -= TrackedKeyBytes(place) + entry.mapped().clients.size() * kTrackedClientBytes;
  const Bytes key = KeyAtPlace(place);
  for (const uint64_t client : entry.mapped().clients) {
    SendOrEmpty(client, key, place);
    YieldAfterWork();
  }
}

void RedisTracking::InvalidateAll() {
  auto entries = std::exchange(entries_, {});
  auto expiries = std::exchange(expiries_, {});
  bytes_ = 0;
  for (auto next = modes_.begin(); next != modes_.end();) {
    const uint64_t client = next->first;
    Send(client, nullptr, {});
    YieldAfterWork();
    next = modes_.upper_bound(client);
  }
  ClearInSlices(entries);
  ClearInSlices(expiries);
}

/// Silence would leave the key in its cache, to be used once it has its rights again.
void RedisTracking::SendOrEmpty(uint64_t client, const Bytes& key, const Bytes& place) {
  if (Send(client, &key, {.place = &place})) return;
  if (!std::exchange(modes_.at(client).is_emptied, true)) Send(client, nullptr, {});
}

bool RedisTracking::Send(uint64_t client, const Bytes* key, const RedisDisclosure& disclosure) {
  RedisTrackingMode* const mode = ModeOf(client);
  const auto own = shared_.peers.find(client);
  if (mode == nullptr || own == shared_.peers.end()) return true;
  const auto target = mode->redirect == 0 ? own : shared_.peers.find(mode->redirect);
  if (target == shared_.peers.end()) {
    mode->has_lost_redirect = true;
    if (own->second.protocol == 2) return true;
    return own->second.connection->Tell({}, [mode](RespWriter& told) {
      told.set_protocol(3);
      told.Push(2);
      told.Bulk("tracking-redir-broken");
      told.Integer(static_cast<int64_t>(mode->redirect));
    });
  }
  const RedisPeer& peer = target->second;
  if (peer.protocol == 2 && (mode->redirect == 0 || !peer.has_channels())) return true;
  if (shared_.probes != nullptr) ORRERY_PROBE(*shared_.probes, "redis.tracking.invalidated");
  return peer.connection->Tell(disclosure, [&](RespWriter& told) {
    told.set_protocol(peer.protocol);
    told.Push(peer.protocol == 2 ? 3 : 2);
    if (peer.protocol == 2) told.Bulk("message");
    told.Bulk(peer.protocol == 2 ? "__redis__:invalidate" : "invalidate");
    if (key == nullptr) return told.Null();
    told.Array(1);
    told.Bulk(*key);
  });
}

}  // namespace orrery
