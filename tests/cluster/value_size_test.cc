#include <doctest/doctest.h>

#include "api/limits.h"
#include "tests/cluster/transaction_scene.h"

// The largest values that there may be, by our own client. For other doors: tikv/tikv_doors_test.cc,
// server/redis/testing/value_size_test.cc, tests/bad_input/value_size_test.py.

namespace orrery {
namespace {

const std::vector<StoreId> kStores = {StoreId(1), StoreId(2), StoreId(3)};

Bytes Large(size_t bytes, char letter) {
  Bytes value(bytes, letter);
  for (size_t i = 0; i < value.size(); i += 1000) value[i] = static_cast<char>(i / 1000);
  return value;
}

void CheckTooLarge(const Status& status) {
  CHECK(status.code() == StatusCode::kTooLarge);
  CHECK_MESSAGE(status.message().find(std::to_string(kValueBytesMax)) != std::string_view::npos, status.ToString());
}

TEST_CASE(
    "Value size: 8 MiB go in and come back, raw and by transactions; a byte more is refused, and the limit named") {
  Cluster cluster({.placement = true});
  const Bytes largest = Large(kValueBytesMax, 'a');
  TellWith(cluster, [&](const TransactionScene& scene) {
    const Deadline deadline = scene.In(seconds(50));
    KvClient& kv = scene.kv;
    TransactionClient& client = scene.transactions;
    CHECK(kv.Put("raw", largest, deadline).ToString() == "OK");
    CHECK(*kv.Get("raw", deadline) == largest);
    CheckTooLarge(kv.Put("raw", largest + 'b', deadline));
    CHECK(kv.CompareAndSwap("raw", largest, Large(kValueBytesMax, 'c'), deadline)->swapped);

    for (const bool pessimistic : {false, true}) {
      CAPTURE(pessimistic);
      auto txn = client.Begin({.pessimistic = pessimistic}, deadline);
      REQUIRE(txn.ok());
      CheckTooLarge((*txn)->Put("txn", largest + 'b', deadline));
      CHECK((*txn)->Put("txn", largest, deadline).ok());
      CHECK((*txn)->Put("beside", "small", deadline).ok());
      CHECK((*txn)->Commit(deadline).status().ToString() == "OK");
      txn = client.Begin({}, deadline);
      CHECK(*(*txn)->Get("txn", deadline) == largest);
      CHECK((*txn)->Rollback(deadline).ok());
    }
  });
}

TEST_CASE("Value size: many of the largest values are read at once, though no message holds them") {
  Cluster cluster({.placement = true});
  TellWith(cluster, [&](const TransactionScene& scene) {
    std::vector<Bytes> keys;
    for (char letter = 'a'; letter < 'j'; ++letter) {
      keys.emplace_back(1, letter);
      auto txn = scene.transactions.Begin({}, scene.In(seconds(20)));
      REQUIRE(txn.ok());
      CHECK((*txn)->Put(keys.back(), Large(kValueBytesMax, letter), scene.In(seconds(20))).ok());
      CHECK((*txn)->Commit(scene.In(seconds(20))).ok());
    }
    auto txn = scene.transactions.Begin({}, scene.In(seconds(20)));
    REQUIRE(txn.ok());
    const auto found = (*txn)->BatchGet(keys, scene.In(seconds(20)));
    REQUIRE(found.status().ToString() == "OK");
    CHECK(found->size() == keys.size());
    CHECK(found->at("c") == Large(kValueBytesMax, 'c'));
    CHECK((*txn)->Rollback(scene.In(seconds(20))).ok());
  });
}

TEST_CASE("Value size: while many of the largest values come at once, the leader stays, and others are served") {
  constexpr int kWriters = 12;
  Cluster cluster;
  REQUIRE(cluster.Initialise().ok());
  const StoreId leader = cluster.AwaitLeader();
  const Term term = cluster.StatusOf(leader)->term;
  int stored = 0;
  int small = 0;
  std::vector<Cluster::Story> stories;
  for (int i = 0; i < kWriters; ++i) {
    stories.push_back([&, i](KvClient& kv, AdminClient&) {
      const Deadline deadline = Deadline::After(cluster.Now(), seconds(100));
      stored += kv.Put("large" + std::to_string(i), Large(kValueBytesMax, static_cast<char>('a' + i)), deadline).ok();
    });
  }
  stories.push_back([&](KvClient& kv, AdminClient&) {
    while (stored < kWriters) {
      const Deadline deadline = Deadline::After(cluster.Now(), seconds(100));
      if (!kv.Put("small", "v", deadline).ok()) return;
      ++small;
    }
  });
  CHECK(cluster.RunAll(stories, seconds(200)));
  CHECK(stored == kWriters);
  CHECK(small > 0);
  CHECK(cluster.StatusOf(leader)->role == PeerRole::kLeader);
  CHECK(cluster.StatusOf(leader)->term == term);
  CHECK(cluster.AwaitEqual(kStores));
  CHECK(cluster.watch().violations().empty());
}

}  // namespace
}  // namespace orrery
