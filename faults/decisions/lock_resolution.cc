#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "client/pd_client.h"
#include "client/testing/fake_store.h"
#include "client/txn/lock_resolver.h"
#include "faults/decisions/bare_world.h"
#include "faults/decisions/subjects.h"
#include "runtime/rpc/rpc_client.h"

// A client resolves the locks of two transactions, whose owners go on between its calls. The store is the model in
// client/testing, so only the client's decisions are under test.

namespace orrery::faults::decisions {
namespace {

using kvrpcpb::LockInfo;

/// One end of a connection that loses nothing and takes no time.
struct InstantLink final : Network {
  explicit InstantLink(NodeId id) : node(id) {}
  Endpoint self() const override { return {node}; }
  void Send(Endpoint, Channel, Bytes message) override { sent.push_back(std::move(message)); }
  void Listen(Channel, Receiver* listener) override { receiver = listener; }
  size_t QueuedBytes(Endpoint) const override { return 0; }
  void DeliverTo(InstantLink& other) {
    for (Bytes& message : std::exchange(sent, {})) other.receiver->OnMessage(self(), std::move(message));
  }
  Runtime Attach(Runtime& to) {
    return {to.scheduler, to.domain, to.clock,     to.random, *this,  to.streams, to.disk,
            to.offload,   to.rocks,  to.addresses, to.probes, to.log, to.process};
  }

  NodeId node;
  Receiver* receiver = nullptr;
  std::vector<Bytes> sent;
};

/// The state of one key. Only one transaction ever writes to it.
struct KeyProgress {
  enum Stage : uint8_t { kUnlocked, kPessimistic, kPrewritten, kAsync, kCommitted, kRolledBack };
  Stage stage = kUnlocked;
  uint64_t at = 0;  ///< The commit timestamp, the least one that a prewrite allows, or that of a pessimistic lock.
  LockInfo lock = {};
};

struct LockOwner {
  std::vector<Bytes> keys;  ///< The first is the primary.
  uint64_t start = 0;
  uint64_t ttl_ms = 0;
  uint64_t size = 0;
  bool is_async = false;
};

class LockResolution {
 public:
  LockResolution(Trial& trial, Runtime& runtime, testing::FakeCluster& cluster)
      : trial_(trial), runtime_(runtime), rows_(cluster.rows), cluster_(cluster) {}

  void Run() {
    if (random_.Chance(0.5)) cluster_.Split(Bytes(1, static_cast<char>('b' + random_.Below(5))));
    for (LockOwner& owner : owners_) {
      owner.keys.resize(1 + random_.Below(3));
      owner.start = Now();
      // Time passes in even steps, so no TTL ends exactly now.
      owner.ttl_ms = 1 + 2 * random_.Below(8);
      owner.size = random_.Chance(0.3) ? 1000 : owner.keys.size();
      owner.is_async = random_.Chance(0.5);
      trial_.Note(fmt::format("the transaction of the keys {} starts at {}, with size {}", fmt::join(owner.keys, ", "),
                              owner.start, owner.size));
    }
    for (int round = 0; round < 6; ++round) {
      runtime_.scheduler.SleepFor(milliseconds(2 + 2 * random_.Skewed(4)));
      for (uint64_t steps = random_.Below(12); steps > 0; --steps) Advance(owners_[random_.Below(2)]);
      Resolve(std::array{Purpose::kRead, Purpose::kWrite, Purpose::kWrite, Purpose::kForce}[random_.Below(4)]);
    }
  }

 private:
  using enum KeyProgress::Stage;
  enum class Purpose : uint8_t { kRead, kWrite, kForce };

  /// What a resolver must conclude about a transaction.
  struct Verdict {
    const char* name;
    bool ends = true;     ///< Whether the locks that it was given must go.
    uint64_t commit = 0;  ///< Zero if the transaction has not committed.
  };

  uint64_t Now() { return pd_.GetTimestamp(Deadline::Never()).value().value(); }

  KeyProgress ProgressOf(const Bytes& key) const {
    const auto found = rows_.rows().find(key);
    if (found == rows_.rows().end()) return {};
    const testing::FakeRows::Row& row = found->second;
    if (!row.versions.empty()) return {kCommitted, row.versions.begin()->first};
    if (!row.lock) return {row.rolled_back.empty() ? kUnlocked : kRolledBack};
    const LockInfo& lock = row.lock->info;
    if (lock.lock_type() == kvrpcpb::PessimisticLock) return {kPessimistic, lock.lock_for_update_ts(), lock};
    return {lock.use_async_commit() ? kAsync : kPrewritten, lock.min_commit_ts(), lock};
  }
  size_t Count(const LockOwner& owner, KeyProgress::Stage stage) const {
    return std::ranges::count(owner.keys, stage, [this](const Bytes& key) { return ProgressOf(key).stage; });
  }
  /// Returns the commit timestamp, or zero. A transaction is committed once one key is, or all have async locks.
  uint64_t CommitOf(const LockOwner& owner) const {
    uint64_t greatest = 0;
    for (const Bytes& key : owner.keys) {
      if (ProgressOf(key).stage == kCommitted) return ProgressOf(key).at;
      greatest = std::max(greatest, ProgressOf(key).at);
    }
    return Count(owner, kAsync) == owner.keys.size() ? greatest : 0;
  }

  template <class Request, class Response, class Fill>
  void Send(void (testing::FakeRows::*method)(const Request&, Response&), const LockOwner& owner, Fill fill) {
    Request request;
    Response response;
    request.set_start_version(owner.start);
    fill(request);
    (rows_.*method)(request, response);
  }

  /// Lets the owner take one step that the commit protocol allows.
  void Advance(const LockOwner& owner) {
    const Bytes& key = owner.keys[random_.Below(owner.keys.size())];
    const KeyProgress::Stage stage = ProgressOf(key).stage;
    const bool is_prewritten = Count(owner, kPrewritten) + Count(owner, kAsync) == owner.keys.size();
    const uint64_t commit = CommitOf(owner);
    const auto lock = [&](auto& request) {
      request.add_mutations()->set_key(key);
      request.set_primary_lock(owner.keys[0]);
      request.set_lock_ttl(owner.ttl_ms);
      request.set_for_update_ts(Now());
    };
    if (const uint64_t action = random_.Below(20); action == 0 && commit == 0) {
      Send(&testing::FakeRows::BatchRollback, owner, [&](auto& request) { request.add_keys(key); });
    } else if (action == 1) {
      Send(&testing::FakeRows::HeartBeat, owner, [&](auto& request) {
        request.set_primary_lock(owner.keys[0]);
        request.set_advise_lock_ttl(owner.ttl_ms + 2 * random_.Below(20));
      });
    } else if (action < 8 && stage <= kPessimistic) {
      Send(&testing::FakeRows::PessimisticLock, owner, lock);
    } else if (stage <= kPessimistic) {
      rows_.falls_back = random_.Chance(0.2);
      Send(&testing::FakeRows::Prewrite, owner, [&](auto& request) {
        lock(request);
        request.set_txn_size(owner.size);
        request.set_use_async_commit(owner.is_async);
        request.mutable_secondaries()->Add(owner.keys.begin() + 1, owner.keys.end());
      });
    } else if (commit != 0 ? action < 5 : is_prewritten && key == owner.keys[0]) {
      Send(&testing::FakeRows::Commit, owner, [&](auto& request) {
        request.add_keys(key);
        request.set_commit_version(commit != 0 ? commit : Now());
      });
    }
  }

  Verdict Expect(const LockOwner& owner, bool is_forced, uint64_t now) const {
    const KeyProgress primary = ProgressOf(owner.keys[0]);
    const uint64_t commit = CommitOf(owner);
    if (primary.stage == kCommitted) return {"committed", true, commit};
    if (primary.stage == kRolledBack) return {"rolled back"};
    const uint64_t age_ms = PhysicalMs(Timestamp(now)) - PhysicalMs(Timestamp(owner.start));
    const bool ends = is_forced || age_ms > std::max<uint64_t>(owner.ttl_ms, primary.lock.lock_ttl());
    if (primary.stage == kUnlocked) return {ends ? "primary never came" : "primary may come", ends};
    if (!ends) return {age_ms > owner.ttl_ms ? "kept alive" : "alive", false};
    if (primary.stage != kAsync) return {"expired"};
    if (commit == 0) return {Count(owner, kPrewritten) > 0 ? "async fell back" : "async incomplete"};
    return {Count(owner, kCommitted) > 0 ? "async secondary committed" : "async complete", true, commit};
  }

  std::map<Bytes, KeyProgress> NoteKeys() {
    constexpr std::array kNames = {"unlocked", "pessimistic", "prewritten", "async", "committed", "rolled back"};
    std::map<Bytes, KeyProgress> keys;
    for (const LockOwner& owner : owners_) {
      for (const Bytes& key : owner.keys) {
        const KeyProgress& now = keys[key] = ProgressOf(key);
        trial_.Note(fmt::format("  {}: {} at {}, TTL {} ms", key, kNames[now.stage], now.at, now.lock.lock_ttl()));
      }
    }
    return keys;
  }

  /// Draws locks of one region that a caller with this purpose may have met.
  std::vector<LockInfo> DrawLocks(Purpose purpose) {
    const bool is_left = random_.Chance(0.5);
    std::vector<LockInfo> locks;
    for (const auto& [key, row] : rows_.rows()) {
      if (!row.lock || random_.Chance(0.2)) continue;
      const LockInfo& lock = row.lock->info;
      if (!cluster_.borders.empty() && (key < cluster_.borders[0]) != is_left) continue;
      if (purpose == Purpose::kRead && lock.lock_type() == kvrpcpb::PessimisticLock) continue;
      if (purpose == Purpose::kForce && !locks.empty() &&
          (lock.lock_version() != locks[0].lock_version() || lock.lock_type() != locks[0].lock_type()))
        continue;
      trial_.Note(fmt::format("the client meets a lock of type {} at {}", static_cast<int>(lock.lock_type()), key));
      locks.push_back(lock);
    }
    return locks;
  }

  /// Checks what a call has done to the keys of one transaction, of which the client had `met` some locks, or none.
  void CheckKeys(const LockOwner& owner, const Verdict& verdict, const std::vector<LockInfo>& met,
                 const std::map<Bytes, KeyProgress>& before, bool is_forced) {
    const Bytes& primary = owner.keys[0];
    // Pessimistic locks hold no data, so their removal alone leaves the transaction free to go on.
    bool only_unlocks = is_forced || before.at(primary).stage <= kPessimistic;
    uint64_t newest_met = 0;  // The timestamp of the newest pessimistic lock that the client has met.
    for (const LockInfo& lock : met) {
      const KeyProgress left = ProgressOf(lock.key());
      if (lock.lock_type() == kvrpcpb::PessimisticLock) {
        newest_met = std::max<uint64_t>(newest_met, lock.lock_for_update_ts());
        if (verdict.ends) ORRERY_ASSERT(left.stage != kPessimistic || left.at > lock.lock_for_update_ts());
      } else {
        only_unlocks = false;
        if (verdict.ends) ORRERY_ASSERT(left.stage >= kCommitted && ProgressOf(primary).stage >= kCommitted);
      }
    }
    for (const Bytes& key : owner.keys) {
      const KeyProgress& from = before.at(key);
      const KeyProgress to = ProgressOf(key);
      if (to.stage == from.stage) continue;
      ORRERY_ASSERT(!met.empty() && verdict.ends);
      if (to.stage == kUnlocked) {
        ORRERY_ASSERT(from.stage == kPessimistic && (is_forced || key == primary || from.at <= newest_met));
      } else {
        ORRERY_ASSERT(!only_unlocks && to.stage == (verdict.commit != 0 ? kCommitted : kRolledBack));
        ORRERY_ASSERT(to.at == verdict.commit);
      }
    }
    if (!met.empty()) trial_.Saw(verdict.ends && only_unlocks ? "only unlocked" : verdict.name);
  }

  void Resolve(Purpose purpose) {
    const std::vector<LockInfo> locks = DrawLocks(purpose);
    if (locks.empty()) return;
    while (random_.Chance(0.3)) Advance(owners_[random_.Below(2)]);  // The locks may be outdated by the call.
    const uint64_t now = Now();
    const uint64_t commit = CommitOf(owners_[random_.Below(2)]);
    const uint64_t reader = commit != 0 && random_.Chance(0.7) ? commit - random_.Below(2) : now;
    const bool is_forced = purpose == Purpose::kForce;
    const std::array verdicts = {Expect(owners_[0], is_forced, now), Expect(owners_[1], is_forced, now)};
    const std::map<Bytes, KeyProgress> before = NoteKeys();
    trial_.Note(fmt::format("at {} it resolves them {}", now,
                            purpose == Purpose::kRead ? fmt::format("to read at {}", reader)
                                                      : std::string(is_forced ? "by force" : "to write")));
    const Deadline deadline = Deadline::After(runtime_.clock.Now(), seconds(10));
    KnownLocks known;
    Result<bool> is_clear = true;
    if (purpose == Purpose::kRead) is_clear = resolver_.ClearForRead(locks, Timestamp(reader), known, deadline);
    if (purpose == Purpose::kWrite) is_clear = resolver_.ClearForWrite(locks, deadline);
    if (is_forced) ORRERY_ASSERT(resolver_.ForceResolve(locks, deadline).ok());
    behind_.JoinAll();
    NoteKeys();

    bool is_blocked = false;
    for (size_t i = 0; i < owners_.size(); ++i) {
      const LockOwner& owner = owners_[i];
      const Verdict& verdict = verdicts[i];
      std::vector<LockInfo> met = locks;
      std::erase_if(met, [&](const LockInfo& lock) { return lock.lock_version() != owner.start; });
      CheckKeys(owner, verdict, met, before, is_forced);
      if (met.empty()) continue;
      const KeyProgress::Stage was = before.at(owner.keys[0]).stage;
      // A reader passes a live transaction only if its primary cannot commit at or before the read any more.
      const bool is_passed = purpose == Purpose::kRead && !verdict.ends && (was == kPessimistic || was == kPrewritten);
      is_blocked |= !verdict.ends && !is_passed;
      if (purpose != Purpose::kRead) continue;
      const bool is_visible = verdict.commit != 0 && verdict.commit <= reader;
      ORRERY_ASSERT(known.committed.contains(owner.start) == is_visible);
      ORRERY_ASSERT(known.ignored.contains(owner.start) == (verdict.ends ? !is_visible : is_passed));
      if (is_passed) ORRERY_ASSERT(ProgressOf(owner.keys[0]).lock.min_commit_ts() > reader);
      if (is_passed) trial_.Saw("pushed");
      if (verdict.commit >= reader) trial_.Saw(is_visible ? "commit at the read" : "commit after the read");
    }
    ORRERY_ASSERT(is_clear.ok() && *is_clear == !is_blocked);
    ORRERY_ASSERT((resolver_.blocked_at() == runtime_.clock.Now()) == is_blocked);
  }

  Trial& trial_;
  Random& random_ = trial_.random;
  Runtime& runtime_;
  testing::FakeRows& rows_;
  testing::FakeCluster& cluster_;
  std::array<LockOwner, 2> owners_ = {{{.keys = {"c", "a", "e"}}, {.keys = {"d", "f", "b"}}}};
  RpcTransport transport_{RpcEnvironment::Of(runtime_)};
  RpcClient rpc_{transport_};
  PdClient pd_{runtime_, rpc_, {StoreId(1)}};
  RegionCaller regions_{runtime_, rpc_, {.stores = {StoreId(1)}}};
  TaskGroup behind_{runtime_.domain, "resolve", 16};
  LockResolver resolver_{regions_, pd_, behind_};
};

void TryLockResolution(Trial& trial) {
  BareWorld bare(trial.random);
  InstantLink store_link(NodeIdOf(StoreId(1)));
  InstantLink client_link(NodeId(2));
  Runtime store_runtime = store_link.Attach(bare.world.runtime());
  Runtime client_runtime = client_link.Attach(bare.world.runtime());
  testing::FakeCluster cluster;
  const testing::FakeStore store(store_runtime, cluster);
  LockResolution resolution(trial, client_runtime, cluster);
  const auto deliver = [&] {
    client_link.DeliverTo(store_link);
    store_link.DeliverTo(client_link);
    return false;  // The world calls this before each iteration of its event loop, and would stop on true.
  };
  bare.world.Run([&] { resolution.Run(); }, deliver);
}

}  // namespace

Subject LockResolutionSubject() {
  return {.name = "lock-resolution",
          .law = "a client ends the locks of a finished or dead transaction with its outcome, and harms no other",
          .run = TryLockResolution,
          .states = 20,
          .cases = {"committed", "rolled back", "primary never came", "primary may come", "alive", "kept alive",
                    "expired", "async fell back", "async incomplete", "async secondary committed", "async complete",
                    "only unlocked", "pushed", "commit at the read", "commit after the read"}};
}

}  // namespace orrery::faults::decisions
