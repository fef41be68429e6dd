#include <doctest/doctest.h>

#include "runtime/fiber/scheduler.h"
#include "tests/cluster/transaction_scene.h"

// Stories about transactions, told with the C++ client.

namespace orrery {
namespace {

using Story = std::function<void(Runtime&, TransactionClient&, Deadline)>;

void TellWith(Cluster& cluster, const Story& story) {
  TellWith(cluster,
           [&](const TransactionScene& scene) { story(scene.runtime, scene.transactions, scene.In(seconds(200))); });
}

void Tell(const Story& story) {
  Cluster cluster({.placement = true});
  TellWith(cluster, story);
}

/// Two doctors are on call. Each sees the other there, and leaves. How many of the two commits succeed?
int Leave(TransactionClient& client, bool lock, Deadline deadline) {
  std::unique_ptr<Transaction> doctors[2];
  const Bytes names[2] = {"alice", "bob"};
  for (size_t self = 0; self < 2; ++self) {
    auto begun = client.Begin({}, deadline);
    REQUIRE(begun.ok());
    doctors[self] = std::move(begun).value();
  }
  for (size_t self = 0; self < 2; ++self) {
    Transaction& txn = *doctors[self];
    if (lock) CHECK(txn.LockKeys({names[0], names[1]}, deadline).ok());
    REQUIRE(txn.Get(names[1 - self], deadline).ok());
    CHECK(*txn.Get(names[1 - self], deadline) == std::nullopt);
    CHECK(txn.Put(names[self], "away", deadline).ok());
  }
  int left = 0;
  for (const std::unique_ptr<Transaction>& doctor : doctors) {
    const Result<Timestamp> committed = doctor->Commit(deadline);
    left += committed.ok() ? 1 : 0;
    if (!committed.ok()) CHECK(doctor->failure() == TransactionFailure::kConflict);
  }
  return left;
}

/// How many entries a commit of two keys adds to their region's log: until it is answered, and in all.
std::pair<size_t, size_t> EntriesOf(const TransactionOptions& options) {
  Cluster cluster({.placement = true});
  std::pair<size_t, size_t> entries;
  const auto now = [&] { return cluster.watch().Entries(kFirstTransactionalRegion); };
  TellWith(cluster, [&](Runtime& runtime, TransactionClient& client, Deadline deadline) {
    const auto write = [&] {
      const auto txn = client.Begin(options, deadline);
      REQUIRE(txn.ok());
      CHECK((*txn)->Put("a", "1", deadline).ok());
      CHECK((*txn)->Put("b", "2", deadline).ok());
      CHECK((*txn)->Commit(deadline).ok());
    };
    write();  // Finds the region.
    runtime.scheduler.SleepFor(seconds(1));
    const size_t before = now();
    write();
    entries.first = now() - before;
    runtime.scheduler.SleepFor(milliseconds(200));
    entries.second = now() - before;
  });
  return entries;
}

TEST_CASE("Transactions: a commit costs no more replicated writes than it must") {
  using Entries = std::pair<size_t, size_t>;
  CHECK(EntriesOf({.async_commit = true, .one_phase = true}) == Entries{1, 1});
  // The locks; behind the answer what they become.
  CHECK(EntriesOf({.async_commit = true, .one_phase = false}) == Entries{1, 2});
  CHECK(EntriesOf({.async_commit = false, .one_phase = false}) == Entries{2, 2});
}

TEST_CASE("Transactions: snapshots allow write skew, locks on what was read forbid it") {
  Tell([](Runtime&, TransactionClient& client, Deadline deadline) { CHECK(Leave(client, false, deadline) == 2); });
  Tell([](Runtime&, TransactionClient& client, Deadline deadline) { CHECK(Leave(client, true, deadline) == 1); });
}

TEST_CASE("Transactions: who waits for whom in a circle is told, and the other goes on") {
  Tell([](Runtime& runtime, TransactionClient& client, Deadline deadline) {
    auto first = client.Begin({.pessimistic = true}, deadline);
    auto second = client.Begin({.pessimistic = true}, deadline);
    REQUIRE(first.ok());
    REQUIRE(second.ok());
    CHECK((*first)->LockKeys({"a"}, deadline).ok());
    CHECK((*second)->LockKeys({"b"}, deadline).ok());
    Status waited;
    TaskGroup waiting(runtime.domain, "waiting", 1);
    waiting.Spawn({"first", 0}, [&] { waited = (*first)->LockKeys({"b"}, deadline); });
    // In the middle of a round of waiting: between two, the one who asks again closes the circle.
    runtime.scheduler.SleepFor(milliseconds(250));
    CHECK((*second)->LockKeys({"a"}, deadline).code() == StatusCode::kConflict);
    CHECK((*second)->failure() == TransactionFailure::kDeadlock);
    waiting.JoinAll();  // Nobody has rolled the other back by hand.
    CHECK(waited.ToString() == "OK");
    CHECK((*second)->Put("c", "2", deadline).code() == StatusCode::kConflict);
    CHECK((*second)->Commit(deadline).code() == StatusCode::kConflict);
    CHECK((*first)->Put("a", "1", deadline).ok());
    CHECK((*first)->Commit(deadline).ok());
  });
}

TEST_CASE("Transactions: one that has waited for long is still in the queue, so that a deadlock is found at once") {
  Tell([](Runtime& runtime, TransactionClient& client, Deadline deadline) {
    for (int round = 0; round < 10; ++round) {
      const auto first = client.Begin({.pessimistic = true}, deadline).value();
      const auto second = client.Begin({.pessimistic = true}, deadline).value();
      const Bytes a = "a" + std::to_string(round);
      const Bytes b = "b" + std::to_string(round);
      CHECK(first->LockKeys({a}, deadline).ok());
      CHECK(second->LockKeys({b}, deadline).ok());
      TaskGroup waiting(runtime.domain, "waiting", 1);
      waiting.Spawn({"first", 0}, [&] { CHECK(first->LockKeys({b}, deadline).ok()); });
      runtime.scheduler.SleepFor(seconds(8) + round * milliseconds(130));
      CHECK_FALSE(second->LockKeys({a}, deadline).ok());
      CHECK(second->failure() == TransactionFailure::kDeadlock);
      waiting.JoinAll();
    }
  });
}

}  // namespace
}  // namespace orrery
