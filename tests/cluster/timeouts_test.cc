#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "api/limits.h"
#include "faults/cluster/sim_cluster.h"
#include "raft/core/codec.h"
#include "raft/region/store/envelope.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "tests/cluster/cluster_fixture.h"

// How long clients wait when stores or other clients fail, and what load does to a leader. Stores have the default
// options, clients those of the command line, and all times are simulated.

namespace orrery {
namespace {

using faults::ClientHost;

/// Between a deadline and the return of the call.
constexpr Duration kReturnSlack = milliseconds(10);

Cluster::Options AsShipped(bool placement, uint32_t clients) {
  return {.clients = clients,
          .attempt_timeout_max = seconds(60),
          .placement = placement,
          .tune = [](StoreOptions& options) { options = StoreOptions(); }};
}

void InitialiseWithKey(Cluster& cluster) {
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("k", "v").ok());
}

void MakeLeader(Cluster& cluster, StoreId store) {
  if (cluster.AwaitLeader() == store) return;
  cluster.world().RunFor(seconds(3));  // A replica that has just started does not vote.
  REQUIRE(cluster.Run([&](KvClient&, AdminClient& admin) {
    CHECK(admin.TransferLeader(store, Deadline::After(cluster.Now(), seconds(10))).ToString() == "OK");
  }));
  cluster.world().RunFor(seconds(1));  // The answer only says that the transfer has begun.
  REQUIRE(cluster.AwaitLeader() == store);
}

/// How many milliseconds `body` takes in the client process of this index.
int64_t MillisecondsOn(Cluster& cluster, size_t client, const Cluster::Body& body) {
  std::vector<Cluster::Body> bodies(client + 1);
  bodies.back() = body;
  const Duration began = cluster.world().Now();
  REQUIRE(cluster.RunOnClients(bodies, minutes(2)));
  return (cluster.world().Now() - began) / milliseconds(1);
}

std::vector<Bytes> NumberedKeys(int count) {
  std::vector<Bytes> keys(count);
  for (int i = 0; i < count; ++i) keys[i] = "k" + std::to_string(i);
  return keys;
}

using TransactionSteps = std::function<void(Transaction&, Deadline)>;

/// One client takes `hold` in a pessimistic transaction and dies. Another takes `follow` in its own, and commits.
void CheckWaitsForOneTtl(const TransactionSteps& hold, const TransactionSteps& follow) {
  Cluster cluster(AsShipped(true, 2));
  InitialiseWithKey(cluster);
  const TransactionOptions options{.pessimistic = true, .lock_life = seconds(3)};
  MillisecondsOn(cluster, 0, [&](ClientHost& host) {
    const auto transaction = host.transactions().Begin(options, host.DeadlineIn(seconds(30)));
    REQUIRE(transaction.ok());
    hold(**transaction, host.DeadlineIn(seconds(30)));
    (*transaction)->Abandon();
  });
  cluster.world().Crash(faults::ClientNodeOf(0), sim::CrashKind::kProcessKill);
  const int64_t waited_ms = MillisecondsOn(cluster, 1, [&](ClientHost& host) {
    const Deadline deadline = host.DeadlineIn(seconds(100));
    const auto transaction = host.transactions().Begin(options, deadline);
    REQUIRE(transaction.ok());
    follow(**transaction, deadline);
    CHECK((*transaction)->Commit(deadline).status().ToString() == "OK");
  });
  CHECK(waited_ms > 2'500);  // The locks were in its way.
  CHECK(waited_ms < 6'000);
}

TEST_CASE("Timeouts: 60 locks that a dead client took in one call expire together") {
  const TransactionSteps lock_all = [](Transaction& transaction, Deadline deadline) {
    CHECK(transaction.LockKeys(NumberedKeys(60), deadline).ToString() == "OK");
  };
  CheckWaitsForOneTtl(lock_all, lock_all);
}

TEST_CASE("Timeouts: 20 locks that a dead client took one by one expire together") {
  CheckWaitsForOneTtl(
      [](Transaction& transaction, Deadline deadline) {
        for (const Bytes& key : NumberedKeys(20)) CHECK(transaction.LockKeys({key}, deadline).ToString() == "OK");
      },
      [](Transaction& transaction, Deadline deadline) {
        for (const Bytes& key : NumberedKeys(20)) CHECK(transaction.Put(key, "x", deadline).ToString() == "OK");
      });
}

TEST_CASE("Timeouts: nobody waits for the TTL of a commit that ran out of time") {
  for (const int kind : {0, 1, 2, 3}) {
    const TransactionOptions options{
        .pessimistic = kind / 2 == 1, .async_commit = kind % 2 == 1, .one_phase = false, .lock_life = seconds(30)};
    Cluster cluster(AsShipped(true, 2));
    InitialiseWithKey(cluster);
    const auto write = [&](ClientHost& host, Duration commit_within) {
      const Deadline deadline = host.DeadlineIn(seconds(2));
      const auto transaction = host.transactions().Begin(options, deadline);
      REQUIRE(transaction.ok());
      for (const Bytes& key : NumberedKeys(3)) CHECK((*transaction)->Put(key, "x", deadline).ok());
      return (*transaction)->Commit(host.DeadlineIn(commit_within)).code();
    };
    int unknown = 0;
    for (Duration within = microseconds(20); within < milliseconds(100); within += within / 4) {
      MillisecondsOn(cluster, 0,
                     [&](ClientHost& host) { unknown += write(host, within) == StatusCode::kUnknownOutcome; });
      cluster.world().RunFor(milliseconds(500));
      MillisecondsOn(cluster, 1, [&](ClientHost& host) { CHECK(write(host, seconds(2)) == StatusCode::kOk); });
    }
    CHECK(unknown > 0);
  }
}

struct ClientCall {
  std::string name;
  bool has_effect = false;  ///< So its outcome may be unknown.
  std::function<Status(ClientHost&, Deadline)> run;
};

std::vector<ClientCall> RawCalls() {
  return {
      {"get", false, [](ClientHost& host, Deadline until) { return host.kv().Get("k", until).status(); }},
      {"scan", false, [](ClientHost& host, Deadline until) { return host.kv().Scan({}, until).status(); }},
      {"put", true, [](ClientHost& host, Deadline until) { return host.kv().Put("k", "w", until); }},
      {"delete", true, [](ClientHost& host, Deadline until) { return host.kv().Delete("k", until); }},
      {"cas", true,
       [](ClientHost& host, Deadline until) {
         return host.kv().CompareAndSwap("k", std::nullopt, "v", until).status();
       }},
      {"delete range", true, [](ClientHost& host, Deadline until) { return host.kv().DeleteRange("m", "n", until); }},
  };
}

std::vector<ClientCall> AdminCalls(bool placement) {
  if (!placement) {
    return {
        {"members", false, [](ClientHost& host, Deadline until) { return host.admin().Members(until).status(); }},
        {"transfer", true,
         [](ClientHost& host, Deadline until) { return host.admin().TransferLeader(StoreId(2), until); }},
        {"remove", true,
         [](ClientHost& host, Deadline until) { return host.admin().ChangeMembers({}, {StoreId(3)}, until); }},
    };
  }
  return {
      {"timestamp", true, [](ClientHost& host, Deadline until) { return host.pd().GetTimestamp(until).status(); }},
      {"drain", true,
       [](ClientHost& host, Deadline until) {
         return host.pd().ChangeStore(PdMethod::kDrainStore, StoreId(3), until);
       }},
  };
}

TEST_CASE("Timeouts: a new client that looks for the leader first is not delayed by a hanging store") {
  const std::vector<ClientCall> calls = RawCalls();
  Cluster cluster(AsShipped(false, calls.size() + 1));
  InitialiseWithKey(cluster);
  MakeLeader(cluster, StoreId(2));
  cluster.world().Pause(NodeIdOf(StoreId(1)));  // The first that clients list.
  for (size_t i = 0; i < calls.size(); ++i) {
    CAPTURE(calls[i].name);
    const int64_t took_ms = MillisecondsOn(cluster, i, [&](ClientHost& host) {
      host.admin().FindLeader(host.DeadlineIn(milliseconds(500)));  // As every command does.
      CHECK(calls[i].run(host, host.DeadlineIn(seconds(10))).ToString() == "OK");
    });
    CHECK(took_ms < 500);
  }
  // The store is in the way of a client that does not look.
  const int64_t unaided_ms = MillisecondsOn(cluster, calls.size(), [&](ClientHost& host) {
    CHECK(calls[0].run(host, host.DeadlineIn(seconds(10))).ToString() == "OK");
  });
  CHECK(unaided_ms >= 500);
}

TEST_CASE("Timeouts: only the first client of a process waits for a hanging store") {
  Cluster cluster(AsShipped(true, 1));
  InitialiseWithKey(cluster);
  cluster.world().Pause(NodeIdOf(StoreId(1)));
  cluster.world().RunFor(seconds(20));
  const auto use_new_clients = [](ClientHost& host) {
    const std::vector<StoreId> stores{StoreId(1), StoreId(2), StoreId(3)};
    CHECK(KvClient(host.runtime(), host.rpc(), {.stores = stores}).Get("k", host.DeadlineIn(seconds(10))).ok());
    CHECK(PdClient(host.runtime(), host.rpc(), stores).GetTimestamp(host.DeadlineIn(seconds(10))).ok());
  };
  MillisecondsOn(cluster, 0, use_new_clients);
  CHECK(MillisecondsOn(cluster, 0, use_new_clients) < 500);
}

void CheckFailsInTime(Cluster& cluster, size_t client, const ClientCall& call) {
  CAPTURE(client);
  CAPTURE(call.name);
  Status status;
  const int64_t took_ms =
      MillisecondsOn(cluster, client, [&](ClientHost& host) { status = call.run(host, host.DeadlineIn(seconds(1))); });
  CHECK(took_ms <= (seconds(1) + kReturnSlack) / milliseconds(1));
  const bool unavailable = status.code() == StatusCode::kTimeout || status.code() == StatusCode::kUnavailable;
  const bool unknown = call.has_effect && status.code() == StatusCode::kUnknownOutcome;
  CHECK_MESSAGE((unavailable || unknown), status.ToString());
}

/// After `outage`, every call fails in time: of a client that was served before, and of a new one.
void CheckDeadlinesAfter(const std::function<void(Cluster&)>& outage) {
  for (const bool placement : {false, true}) {
    CAPTURE(placement);
    Cluster cluster(AsShipped(placement, 2));
    InitialiseWithKey(cluster);
    MillisecondsOn(cluster, 0,
                   [](ClientHost& host) { CHECK(host.kv().Put("k", "v", host.DeadlineIn(seconds(10))).ok()); });
    outage(cluster);
    cluster.world().RunFor(seconds(3));  // A leader serves reads until its lease ends.
    for (const size_t client : {0, 1}) {
      for (const ClientCall& call : RawCalls()) CheckFailsInTime(cluster, client, call);
      for (const ClientCall& call : AdminCalls(placement)) CheckFailsInTime(cluster, client, call);
    }
  }
}

TEST_CASE("Timeouts: calls end at their deadline when no store runs") {
  CheckDeadlinesAfter([](Cluster& cluster) {
    for (const uint64_t store : {1, 2, 3}) cluster.Crash(StoreId(store), sim::CrashKind::kProcessKill);
  });
}

TEST_CASE("Timeouts: calls end at their deadline without a quorum") {
  CheckDeadlinesAfter([](Cluster& cluster) {
    for (const uint64_t store : {2, 3}) cluster.Crash(StoreId(store), sim::CrashKind::kProcessKill);
  });
}

TEST_CASE("Timeouts: calls end at their deadline when all stores hang") {
  CheckDeadlinesAfter([](Cluster& cluster) {
    for (const uint64_t store : {1, 2, 3}) cluster.world().Pause(NodeId(store));
  });
}

TEST_CASE("Timeouts: writes in flight when the quorum is lost end at their deadline, with an unknown outcome") {
  for (const uint64_t leader : {1, 2}) {
    CAPTURE(leader);
    Cluster cluster(AsShipped(false, 0));
    InitialiseWithKey(cluster);
    MakeLeader(cluster, StoreId(leader));
    REQUIRE(cluster.Put("k", "w").ok());
    sim::World& world = cluster.world();
    // The writes wait for these two disks until both stores are gone.
    for (const uint64_t store : {2, 3}) world.SetDiskStuck(NodeId(store), true);
    world.Schedule(world.Now() + milliseconds(50), "lose the quorum", [&] {
      for (const uint64_t store : {2, 3}) cluster.Crash(StoreId(store), sim::CrashKind::kProcessKill);
    });
    std::vector<Cluster::Story> writers;
    for (const Bytes& key : NumberedKeys(8)) {
      writers.push_back([&cluster, key](KvClient& kv, AdminClient&) {
        const Status status = kv.BatchPut({{key, "v"}, {key + "'", "v"}}, Deadline::After(cluster.Now(), seconds(2)));
        CHECK_MESSAGE(status.code() == StatusCode::kUnknownOutcome, status.ToString());
      });
    }
    CHECK(cluster.RunAll(writers, seconds(2) + kReturnSlack));
  }
}

TEST_CASE("Timeouts: with default options, lookups, requests and timestamps succeed when each outlasts an attempt") {
  Cluster cluster({.stores = 1, .founders = 1, .clients = 1, .placement = true, .replicas = 1});
  InitialiseWithKey(cluster);
  sim::NetworkOptions network = cluster.world().network_options();
  network.latency_min = ClientOptions().attempt_timeout * 3 / 5;
  cluster.world().SetNetworkOptions(network);
  MillisecondsOn(cluster, 0, [](ClientHost& host) {
    CHECK(host.kv().Get("k", host.DeadlineIn(seconds(30))).status().ToString() == "OK");
    CHECK(host.pd().GetTimestamp(host.DeadlineIn(seconds(30))).status().ToString() == "OK");
  });
}

TEST_CASE("Timeouts: periodic commands do not pile up in the log while the disk stands still") {
  Cluster cluster({.stores = 1, .founders = 1, .tune = [](StoreOptions& options) {
                     options.region.log_entries_min = 1;
                     options.region.log_gc_ticks = 1;
                     options.region.consistency_check_ticks = 5;
                   }});
  InitialiseWithKey(cluster);
  for (const Bytes& key : NumberedKeys(3)) REQUIRE(cluster.Put(key, "v").ok());
  const LogIndex before = cluster.StatusOf(StoreId(1)).value().last_index;
  cluster.world().SetDiskStuck(NodeId(1), true);
  cluster.world().RunFor(seconds(10));
  cluster.world().SetDiskStuck(NodeId(1), false);
  REQUIRE(cluster.Put("k", "w").ok());
  CHECK(cluster.StatusOf(StoreId(1)).value().last_index.value() < before.value() + 10);
}

TEST_CASE("Timeouts: 40 clients that each put 8 MiB at once cause no election") {
  constexpr uint32_t kWriters = 40;
  Cluster cluster(AsShipped(false, kWriters + 1));
  // 1 Gbit/s: the values take longer than an election timeout to reach a follower, so heartbeats must get between them.
  sim::NetworkOptions network = cluster.world().network_options();
  network.bytes_per_second = 125'000'000;
  cluster.world().SetNetworkOptions(network);
  InitialiseWithKey(cluster);
  const StoreId leader = cluster.AwaitLeader();
  const Term term = cluster.StatusOf(leader)->term;

  uint32_t writing = kWriters;
  uint64_t small_writes = 0;
  std::vector<Cluster::Body> clients;
  for (const Bytes& key : NumberedKeys(kWriters)) {
    clients.push_back([&writing, key](ClientHost& host) {
      CHECK(host.kv().Put(key, Bytes(kValueBytesMax, 'v'), host.DeadlineIn(seconds(100))).ToString() == "OK");
      --writing;
    });
  }
  clients.push_back([&](ClientHost& host) {
    for (; writing > 0; ++small_writes) REQUIRE(host.kv().Put("small", "v", host.DeadlineIn(seconds(60))).ok());
  });
  REQUIRE(cluster.RunOnClients(clients, seconds(200)));
  CHECK(small_writes > 1);
  for (const uint64_t store : {1, 2, 3}) {
    const Result<StatusResponse> status = cluster.StatusOf(StoreId(store));
    REQUIRE(status.ok());
    CHECK(status->term == term);
    CHECK(status->leader_store == leader);
  }
}

TEST_CASE("Timeouts: a client that keeps a window full with large writes does not starve another") {
  Cluster::Options options{.clients = 2};
  SUBCASE("the store's writes in progress") {
    options.tune = [](StoreOptions& store) { store.write_bytes_max = uint64_t{16} << 10; };
  }
  SUBCASE("the region's uncommitted entries") {
    options.tune = [](StoreOptions& store) { store.region.raft.uncommitted_bytes_max = 1; };
  }
  options.attempt_timeout_max = seconds(60);
  Cluster cluster(options);
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("first", "v").ok());
  for (uint64_t store = 1; store <= 3; ++store) cluster.world().SetDiskSlow(NodeId(store), 200);
  bool done = false;
  const auto large = [&done](ClientHost& host) {
    while (!done) CHECK(host.kv().Put("large", Bytes(20'000, 'v'), host.DeadlineIn(seconds(10))).ok());
  };
  const auto small = [&done](ClientHost& host) {
    for (int i = 0; i < 5; ++i) {
      host.runtime().scheduler.SleepFor(milliseconds(700));
      CHECK(host.kv().Put("small", "v", host.DeadlineIn(seconds(2))).ToString() == "OK");
    }
    done = true;
  };
  CHECK(cluster.RunOnClients({large, small}));
}

TEST_CASE("Timeouts: lost vote requests are repeated within the same election") {
  Cluster cluster;
  REQUIRE(cluster.Initialise().ok());
  const StoreId leader = cluster.AwaitLeader();
  std::vector<Term> asked;
  cluster.world().Filter(
      {}, {NodeId(1), NodeId(2), NodeId(3)},
      [&asked](Channel channel, const Bytes& frame) {
        if (channel != Channel::kRaft) return true;
        const Envelope envelope = DecodeEnvelope(frame).value();
        return std::ranges::none_of(envelope.items, [&asked](const EnvelopeItem& item) {
          const Result<raft::Message> message = raft::DecodeMessage(item.message);
          const auto* request = message.ok() ? std::get_if<raft::VoteRequest>(&message->body) : nullptr;
          if (request == nullptr || request->pre_vote) return false;
          asked.push_back(message->term);
          return asked.size() <= 4;
        });
      },
      sim::Symmetry::kOneWay);
  const StoreId next(leader.value() % 3 + 1);
  cluster.Run([&](KvClient&, AdminClient& admin) {
    CHECK(admin.TransferLeader(next, Deadline::After(cluster.Now(), seconds(30))).ok());
  });
  cluster.world().RunFor(seconds(2));
  CHECK(cluster.AwaitLeader() == next);
  REQUIRE(asked.size() == 6);
  CHECK(asked.back() == asked.front());
  cluster.world().HealNetwork();
}

}  // namespace
}  // namespace orrery
