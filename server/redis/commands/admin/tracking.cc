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

/// Clients may come and go while it yields.
void ForEachClient(const std::map<uint64_t, RedisTrackingMode>& modes, FunctionRef<void(uint64_t client)> visit) {
  for (auto next = modes.begin(); next != modes.end();) {
    const uint64_t client = next->first;
    visit(client);
    YieldAfterWork();
    next = modes.upper_bound(client);
  }
}

bool IsBroadcast(const RedisTrackingMode& mode, const Bytes& key) {
  const auto behind = mode.prefixes.upper_bound(key);
  return behind != mode.prefixes.begin() && key.starts_with(*std::prev(behind));
}

}  // namespace

RedisTrackingMode* RedisTracking::ModeOf(uint64_t client) {
  auto& modes = broadcasting_.contains(client) ? broadcasting_ : reading_;
  return modes.contains(client) ? &modes.at(client) : nullptr;
}

void RedisTracking::Start(uint64_t client, RedisTrackingMode mode) {
  if (const RedisTrackingMode* before = ModeOf(client)) mode.rights = before->rights;
  Stop(client);
  for (const Bytes& prefix : mode.prefixes) prefixes_.Add(prefix, client);
  auto& modes = mode.broadcasts ? broadcasting_ : reading_;
  modes[client] = std::move(mode);
  ReviewRights(client);
}

/// Its number stays in the entries until they go.
void RedisTracking::Stop(uint64_t client) {
  if (const auto stopped = broadcasting_.extract(client)) {
    for (const Bytes& prefix : stopped.mapped().prefixes) prefixes_.Remove(prefix, client);
  }
  reading_.erase(client);
}

/// A gain counts too: the client was not told of changes while it lacked the grant.
std::shared_ptr<const Rights> RedisTracking::ReviewRights(uint64_t client) {
  RedisTrackingMode* const mode = shared_.authority == nullptr ? nullptr : ModeOf(client);
  if (mode == nullptr) return nullptr;
  auto now = shared_.authority->RightsOf(shared_.peers.at(client).choices->principal).value_or(nullptr);
  const auto old = std::exchange(mode->rights, now).value_or(now);
  if (now == old || (now && old && now->HasGrantsOf(*old) && old->HasGrantsOf(*now))) return now;
  ORRERY_PROBE(*shared_.probes, "redis.tracking.rights_changed");
  Send(client, nullptr);
  return now;
}

bool RedisTracking::MayRead(uint64_t client, const Bytes& place) {
  const std::shared_ptr<const Rights> rights = ReviewRights(client);
  return rights == nullptr ? shared_.authority == nullptr : CheckRedisRow(*rights, place, kMayRead).ok();
}

std::optional<RedisTracking::Lookup> RedisTracking::Register(uint64_t client, const Bytes& place) {
  YieldAfterWork(1 + WorkOfBytes(place.size()));
  if (!reading_.contains(client) || place.size() > kKeyBytesMax) return std::nullopt;  // Nobody can write a longer key.
  if (!MayRead(client, place)) {
    Send(client, &place, /*reveals=*/false);  // It must not learn of changes, but a grant may arrive before its read.
    return std::nullopt;
  }
  while (kTrackedBytesMax.ReachedBy(bytes_)) {
    if (shared_.probes != nullptr) ORRERY_PROBE(*shared_.probes, "redis.tracking.evicted");
    const auto next = entries_.upper_bound(place);
    Invalidate(Bytes((next == entries_.end() ? entries_.begin() : next)->first));
  }
  const auto [at, is_new] = entries_.try_emplace(place, Entry{.number = ++entries_made_});
  Entry& entry = at->second;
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
  const RedisPrefixIndex::Found found = prefixes_.Find(KeyAtPlace(place));
  YieldAfterWork(found.steps);
  for (const uint64_t client : found.clients) {
    if (MayRead(client, place)) Send(client, &place);
    YieldAfterWork();
  }
}

void RedisTracking::OnTime(uint64_t now_ms) {
  while (!expiries_.empty() && expiries_.begin()->first <= now_ms) Invalidate(Bytes(expiries_.begin()->second));
  const uint64_t revision = shared_.authority == nullptr ? 0 : shared_.authority->Revision();
  if (std::exchange(reviewed_revision_, revision) == revision) return;
  for (const auto* modes : {&reading_, &broadcasting_}) ForEachClient(*modes, [&](uint64_t id) { ReviewRights(id); });
}

void RedisTracking::OnOwnWrite(uint64_t client, const Bytes& place) {
  YieldAfterWork(1 + WorkOfBytes(place.size()));
  const RedisTrackingMode* const mode = ModeOf(client);
  if (mode == nullptr || mode->skips_own_writes) return;
  const auto at = entries_.find(place);
  const bool has_read = !mode->broadcasts && at != entries_.end() && at->second.clients.erase(client) > 0;
  if (has_read) bytes_ -= kTrackedClientBytes;
  // The feed broadcasts it too, which is enough for another connection.
  const bool listens = mode->redirect == 0 && IsBroadcast(*mode, KeyAtPlace(place));
  if ((has_read || listens || invalidating_ > 0) && MayRead(client, place)) Send(client, &place);
}

void RedisTracking::Invalidate(const Bytes& place) {
  auto entry = entries_.extract(place);
  if (entry.empty()) return;
  expiries_.erase({entry.mapped().expires_ms, place});
  bytes_ -= TrackedKeyBytes(place) + entry.mapped().clients.size() * kTrackedClientBytes;
  ++invalidating_;
  for (const uint64_t client : entry.mapped().clients) {
    if (reading_.contains(client) && MayRead(client, place)) Send(client, &place);
    YieldAfterWork();
  }
  --invalidating_;
}

void RedisTracking::InvalidateAll() {
  auto entries = std::exchange(entries_, {});
  auto expiries = std::exchange(expiries_, {});
  bytes_ = 0;
  ++invalidating_;
  for (const auto* modes : {&reading_, &broadcasting_}) ForEachClient(*modes, [&](uint64_t id) { Send(id, nullptr); });
  --invalidating_;
  ClearInSlices(entries);
  ClearInSlices(expiries);
}

void RedisTracking::Send(uint64_t client, const Bytes* place, bool reveals) {
  const RedisTrackingMode* const mode = ModeOf(client);
  if (mode == nullptr) return;
  const bool is_lost = mode->redirect != 0 && !shared_.peers.contains(mode->redirect);
  const RedisPeer& peer = shared_.peers.at(is_lost || mode->redirect == 0 ? client : mode->redirect);
  if (peer.protocol == 2 && (is_lost || mode->redirect == 0 || !peer.has_channels())) return;
  if (shared_.probes != nullptr) ORRERY_PROBE(*shared_.probes, "redis.tracking.invalidated");
  const RedisDisclosure disclosure{.place = reveals ? place : nullptr, .invalidates = true};
  const bool may_know = peer.connection->Tell(disclosure, [&](RespWriter& told) {
    told.set_protocol(peer.protocol);
    told.Push(peer.protocol == 2 ? 3 : 2);
    if (peer.protocol == 2) told.Bulk("message");
    told.Bulk(is_lost ? "tracking-redir-broken" : peer.protocol == 2 ? "__redis__:invalidate" : "invalidate");
    if (is_lost) return told.Integer(static_cast<int64_t>(mode->redirect));
    if (place == nullptr) return told.Null();
    told.Array(1);
    told.Bulk(KeyAtPlace(*place));
  });
  if (!may_know && place != nullptr) Send(client, nullptr);  // The connection that it redirects to has other rights.
}

}  // namespace orrery
