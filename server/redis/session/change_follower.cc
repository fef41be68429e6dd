#include "server/redis/session/change_follower.h"

#include <fmt/core.h>

#include <algorithm>

#include "api/protocol/resp/redis_connection.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "server/redis/cluster/queries.h"
#include "server/redis/data/event_setting.h"
#include "server/redis/session/service.h"

namespace orrery {
namespace {

constexpr TunableDuration kChangeFollowerTimeout("timeout.redis.feed", seconds(2), milliseconds(20));
constexpr Duration kTimeSampleInterval = milliseconds(500);
constexpr Duration kEventReminderInterval = seconds(2);
constexpr Duration kCacheExpiryTick = milliseconds(50);
/// All caches are emptied whenever the feed may have withheld a commit for so long. Clients learn of it within 4 s.
constexpr TunableDuration kCacheStalenessMax("timeout.redis.cache_staleness", milliseconds(3800), milliseconds(100));
constexpr std::string_view kNotificationChannels = "__key";

}  // namespace

RedisChangeFollower::RedisChangeFollower(RedisService& service)
    : service_(service), runtime_(service.runtime()), shared_(service.shared()) {}

bool RedisChangeFollower::has_clients() const {
  return !subscriptions_.empty() || shared_.tracking.clients() > 0;
}

bool RedisChangeFollower::needs_feed() const {
  const bool announces = shared_.events->known().value_or(RedisEventFlags()).announces_any();
  return shared_.tracking.clients() > 0 || (!subscriptions_.empty() && announces);
}

Result<RedisChangeFollower::TimeSample> RedisChangeFollower::SampleTime() {
  const Instant asked = runtime_.clock.Now();
  RedisTransaction transaction(service_.storage(), Deadline::After(asked, kChangeFollowerTimeout.Get()));
  const Result<Timestamp> taken = transaction.Start();
  transaction.Release();
  ORRERY_RETURN_IF_ERROR(taken.status());
  return latest_ = {.taken = *taken, .asked = asked};
}

Status RedisChangeFollower::Follow() {
  ORRERY_RETURN_IF_ERROR(service_.CheckHasFeed());
  if (feed_ == nullptr && service_.storage().replicated()) {
    ORRERY_ASSIGN_OR_RETURN(const TimeSample now, SampleTime());
    if (feed_ == nullptr) {
      feed_ = service_.storage().Follow(now.taken);
      awaited_ = now;
      fresh_until_ = runtime_.clock.Now();
      opened_.NotifyAll();
      // Nobody has followed what was read before. It must not yield before a first client is counted.
      if (shared_.tracking.clients() > 0) shared_.tracking.InvalidateAll();
    }
  }
  Start();
  return Status::Ok();
}

void RedisChangeFollower::Start() {
  if (!running_.running()) running_ = runtime_.domain.Spawn("redis: changes", [this] { Run(); });
  if (!timing_.running()) timing_ = runtime_.domain.Spawn("redis: cache timers", [this] { InvalidateByTime(); });
}

Status RedisChangeFollower::SetEventFlags(RedisEventFlags flags) {
  if (flags.announces_any()) ORRERY_RETURN_IF_ERROR(service_.CheckHasFeed());
  const auto write = [flags](RedisTransaction& transaction) { return WriteRedisEventSetting(transaction, flags); };
  ORRERY_RETURN_IF_ERROR(service_.Atomically({}, write));
  shared_.events->Adopt(flags);
  ServeSubscribers();
  SpreadRedisEventFlags(shared_, flags);
  reminds_until_ = runtime_.clock.Now() + RedisEventSetting::kTtl;
  if (shared_.roster == nullptr || reminding_.running()) return Status::Ok();
  reminding_ = runtime_.domain.Spawn("redis: event reminders", [this] {
    while (runtime_.clock.Now() < reminds_until_) {
      runtime_.scheduler.SleepFor(kEventReminderInterval);
      SpreadRedisEventFlags(shared_, *shared_.events->known());
    }
  });
  return Status::Ok();
}

void RedisChangeFollower::AdoptEventFlags(RedisEventFlags flags) {
  if (shared_.events->known() == flags) return;
  if (!shared_.events->Read().ok()) shared_.events->Adopt(flags);
  ServeSubscribers();
}

void RedisChangeFollower::OnSubscription(uint64_t client, bool by_pattern, const Bytes& name, bool joins) {
  const ByteView head = ByteView(name).substr(0, kNotificationChannels.size());
  const ByteView literal = by_pattern ? head.substr(0, head.find_first_of("*?[\\")) : head;
  const bool may_match = literal == head ? head == kNotificationChannels : kNotificationChannels.starts_with(literal);
  if (!may_match) return;
  if (joins) ++subscriptions_[client];
  if (!joins && --subscriptions_.at(client) == 0) subscriptions_.erase(client);
}

void RedisChangeFollower::ServeSubscribers() {
  if (subscriptions_.empty()) return;
  if (!shared_.events->known()) shared_.events->Read().IgnoreError();
  if (needs_feed()) Follow().IgnoreError();  // Run tries again.
  Start();
}

void RedisChangeFollower::Run() {
  while (has_clients()) {
    if (!subscriptions_.empty()) shared_.events->Refresh();
    if (!needs_feed()) feed_.reset();
    Status status = needs_feed() && feed_ == nullptr ? Follow() : Status::Ok();
    if (status.ok() && feed_ != nullptr) status = ReadFeed();
    if (!status.ok()) {
      ORRERY_LOG(runtime_.log, LogLevel::kDebug, "redis", "cannot follow the changes of keys: {}", status.ToString());
      runtime_.scheduler.SleepFor(kTimeSampleInterval);
    } else if (feed_ == nullptr) {
      const Deadline next = Deadline::After(runtime_.clock.Now(), kTimeSampleInterval);
      static_cast<void>(opened_.AwaitUntil(next, [this] { return feed_ != nullptr; }));
      if (!service_.storage().replicated()) SampleTime().status().IgnoreError();
    }
    if (shared_.tracking.clients() == 0 && shared_.tracking.keys() > 0) shared_.tracking.InvalidateAll();
  }
  feed_.reset();
}

Status RedisChangeFollower::ReadFeed() {
  const Result<RedisChangeBatch> batch =
      feed_->Next(Deadline::After(runtime_.clock.Now(), kChangeFollowerTimeout.Get()));
  if (batch.code() == StatusCode::kCompacted || batch.code() == StatusCode::kInvalidArgument) {
    ORRERY_LOG(runtime_.log, LogLevel::kWarn, "redis", "disconnecting the subscribers to keyspace notifications: {}",
               batch.status().ToString());
    feed_.reset();
    DisconnectSubscribers();
  }
  if (!batch.ok()) return batch.code() == StatusCode::kTimeout ? Status::Ok() : batch.status();
  Deliver(*batch);
  if (batch->checkpoint < awaited_.taken) return Status::Ok();
  fresh_until_ = std::max(fresh_until_, awaited_.asked);
  if (runtime_.clock.Now() < awaited_.asked + kTimeSampleInterval) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(awaited_, SampleTime());
  return Status::Ok();
}

/// A subscriber misses events only while it is disconnected.
void RedisChangeFollower::DisconnectSubscribers() {
  const NoSuspendScope at_once("subscribers leave later");
  for (const auto& [client, count] : subscriptions_) shared_.peers.at(client).connection->End();
}

/// Invalidations come first, so that whoever is notified of a change does not find the old value in its cache.
void RedisChangeFollower::Deliver(const RedisChangeBatch& batch) {
  if (batch.has_gap) shared_.tracking.InvalidateAll();
  for (const auto& [place, commit] : batch.records) {
    shared_.tracking.OnChange(place, commit);
    YieldAfterWork();
  }
  for (const RedisEvent& event : batch.events) Announce(event);
}

void RedisChangeFollower::OnLocalCommit(const RedisTransaction& transaction, bool is_certain) {
  if (!has_clients()) return;
  RedisChangeBatch batch;
  for (const KeyValue& change : transaction.changes()) {
    const std::optional<RedisPlaceParts> parts = ParseRedisPlace(change.key);
    if (parts && parts->rest.empty()) PushInSlices(batch.records, {change.key, Timestamp(UINT64_MAX)});
  }
  Deliver(batch);
  for (size_t i = 0; is_certain && i < transaction.events().size(); ++i) Announce(transaction.events()[i]);
}

/// To this store's clients only: each store has its own feed.
void RedisChangeFollower::Announce(const RedisEvent& event) {
  YieldAfterWork();
  const RedisEventFlags flags = shared_.events->known().value_or(RedisEventFlags());
  if (subscriptions_.empty() || !flags.Announces(event.kind)) return;
  ORRERY_PROBE(runtime_.probes, "redis.event.announced");
  const RedisPlaceParts parts = ParseRedisPlace(event.place).value();
  const uint32_t slot = shared_.cluster_address.empty() ? 0 : RedisSlotOf(parts.key);
  const auto tell = [&](std::string_view space, const Bytes& name, const Bytes& text) {
    const Bytes channel = fmt::format("__{}@{}__:", space, parts.database) + name;
    shared_.channels.Tell({.channel = channel, .text = text, .about = event.place, .slot = slot});
  };
  if (flags.Has('K')) tell("keyspace", parts.key, event.name);
  if (flags.Has('E')) tell("keyevent", event.name, parts.key);
}

void RedisChangeFollower::Track(uint64_t client, std::span<const Bytes> places) {
  while (!places.empty()) {
    std::vector<RedisTracking::Lookup> lookups;
    std::vector<Bytes> unknown;
    for (; !places.empty() && lookups.size() < kRedisRowsPerRead; places = places.subspan(1)) {
      std::optional<RedisTracking::Lookup> lookup = shared_.tracking.Register(client, places.front());
      if (!lookup) continue;
      unknown.push_back(lookup->place);
      lookups.push_back(*std::move(lookup));
    }
    if (lookups.empty()) return;
    const Instant asked = runtime_.clock.Now();
    RedisTransaction transaction(service_.storage(), Deadline::After(asked, kChangeFollowerTimeout.Get()),
                                 shared_.memory);
    const auto records = transaction.FindAll(unknown, RedisTransaction::Need::kHeads);
    const Timestamp read_at = records.ok() ? transaction.Start().value() : Timestamp();
    transaction.Release();
    if (read_at > latest_.taken) latest_ = {.taken = read_at, .asked = asked};
    for (const RedisTracking::Lookup& lookup : lookups) {
      if (!records.ok()) {
        shared_.tracking.Invalidate(lookup.place);
        continue;
      }
      const auto record = records->find(lookup.place);
      shared_.tracking.Complete(lookup, read_at, record == records->end() ? UINT64_MAX : record->second.changes_ms());
    }
  }
}

/// An expiry writes nothing, and a feed that is held up says nothing.
void RedisChangeFollower::InvalidateByTime() {
  while (shared_.tracking.clients() > 0) {
    const Instant now = runtime_.clock.Now();
    if (latest_.taken != Timestamp()) {
      shared_.tracking.OnTime(PhysicalMs(latest_.taken) +
                              static_cast<uint64_t>((now - latest_.asked) / milliseconds(1)));
    }
    if (service_.storage().replicated() && now > fresh_until_ + kCacheStalenessMax.Get()) {
      ORRERY_PROBE(runtime_.probes, "redis.tracking.feed_lagged");
      fresh_until_ = now;
      shared_.tracking.InvalidateAll();
    }
    runtime_.scheduler.SleepFor(kCacheExpiryTick);
  }
}

}  // namespace orrery
