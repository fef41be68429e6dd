// Histories without a dependency cycle, whose verdict depends on the order of blind writes.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "workloads/check/isolation/isolation.h"
#include "workloads/check/proof/brute_force.h"
#include "workloads/check/proof/reference_store.h"
#include "workloads/check/proof/tale.h"

namespace orrery::check {
namespace {

using enum IsolationLevel;

History AllAtOnce(const std::vector<std::vector<ScriptMicro>>& txns) {
  Script script;
  for (const std::vector<ScriptMicro>& micros : txns) {
    const auto number = static_cast<uint32_t>(script.ops.size());
    script.ops.push_back({.invoke = number, .ret = 100 + number, .process = number, .micros = micros});
  }
  return script.Build();
}

/// Three readers see three of the four states of x and y. Either direction of walking through them contradicts what one
/// of the writers read.
std::vector<std::vector<ScriptMicro>> SevenTransactions() {
  constexpr uint32_t kW = 3;
  return {{R(kW, 1), W(kX, 1)}, {W(kX, 2), W(kZ, 1)}, {R(kZ, 1), W(kY, 1)}, {W(kY, 2), W(kW, 1)},
          {R(kX, 1), R(kY, 2)}, {R(kX, 1), R(kY, 1)}, {R(kX, 2), R(kY, 1)}};
}

/// Blind writers of one or two keys, and readers that see any of their values. Reads mostly go to keys that are not
/// written, so that few histories have a plain cycle.
History RandomBlindWrites(Random& random) {
  const auto keys = static_cast<uint32_t>(2 + random.Below(2));
  std::vector<std::vector<ScriptMicro>> txns(3 + random.Below(2));
  std::vector<int64_t> written(keys, 0);
  for (std::vector<ScriptMicro>& txn : txns) {
    const auto key = static_cast<uint32_t>(random.Below(keys));
    txn.push_back(W(key, ++written[key]));
    const uint32_t next = (key + 1) % keys;
    if (random.Chance(0.3)) txn.push_back(W(next, ++written[next]));
  }
  const auto read = [&](uint32_t key) { return R(key, written[key] == 0 ? 0 : random.Between(1, written[key])); };
  for (std::vector<ScriptMicro>& txn : txns) {
    if (txn.size() == 1 && random.Chance(0.4)) txn.push_back(read((txn[0].key + 1) % keys));
  }
  for (uint64_t readers = 1 + random.Below(3); readers > 0; --readers) {
    const auto key = static_cast<uint32_t>(random.Below(keys));
    txns.push_back({read(key), read((key + 1) % keys)});
  }
  return AllAtOnce(txns);
}

CheckReport CheckRegisters(const History& history, const IsolationOptions& options) {
  return CheckIsolation(history, TxnModel::kRwRegister, options).value();
}

TEST_CASE("Write orders: a reader of halves of two blind writers fits neither order") {
  Tale t(TxnModel::kRwRegister);
  t.Txn({W(kX, 1), W(kY, 1)}).Txn({W(kX, 2), W(kY, 2)}).Txn({R(kX, 1), R(kY, 2)});
  CHECK(t.At(kReadCommitted).empty());
  CHECK(t.At(kSnapshotIsolation) == "no-write-order");
  const std::string words = t.Words(kSerializable);
  INFO(words);
  CHECK(words.find("T0 cannot write x before T1: that closes a cycle through T0, T1, T2") != std::string::npos);
}

TEST_CASE("Write orders: seven transactions break snapshot isolation under every order, and any six do not") {
  const std::vector<std::vector<ScriptMicro>> seven = SevenTransactions();
  REQUIRE(!BruteForceAllowed(AllAtOnce(seven), TxnModel::kRwRegister, kSnapshotIsolation));
  const CheckReport report = CheckRegisters(AllAtOnce(seven), {.level = kSnapshotIsolation});
  REQUIRE(report.Has("no-write-order"));
  CHECK(report.anomalies[0].ops.size() == 7);
  for (ptrdiff_t reader = 4; reader < 7; ++reader) {
    std::vector<std::vector<ScriptMicro>> six = seven;
    six.erase(six.begin() + reader);
    CHECK(CheckRegisters(AllAtOnce(six), {.level = kSnapshotIsolation}).holds());
  }
}

TEST_CASE("Write orders: where nothing is forced, every guess is tried") {
  // A sequence of two writes to each of two keys passes through only three of the four states.
  std::vector<std::vector<ScriptMicro>> txns = {
      {W(kX, 1)}, {W(kX, 2)}, {W(kY, 1)}, {W(kY, 2)}, {R(kX, 1), R(kY, 1)}, {R(kX, 1), R(kY, 2)}, {R(kX, 2), R(kY, 1)}};
  CHECK(CheckRegisters(AllAtOnce(txns), {.level = kSnapshotIsolation}).holds());
  txns.push_back({R(kX, 2), R(kY, 2)});
  const CheckReport report = CheckRegisters(AllAtOnce(txns), {.level = kSnapshotIsolation});
  REQUIRE(report.Has("no-write-order"));
  CHECK(report.anomalies[0].words.find("every order of the other writes") != std::string::npos);
}

TEST_CASE("Write orders: without budget the verdict is undecided and names open writes") {
  const CheckReport report =
      CheckRegisters(AllAtOnce(SevenTransactions()), {.level = kSnapshotIsolation, .order_steps_max = 1});
  CHECK(report.verdict == Verdict::kUndecided);
  CHECK(report.undecided_reason.find("still open after 1 steps, such as those of ") != std::string::npos);
}

TEST_CASE("Write orders: appends that nobody read must not overlap either") {
  Tale t;
  t.Txn({L(kX, {}), A(kY, 1), A(kZ, 1)}).Txn({L(kY, {}), A(kX, 1), A(kZ, 2)});
  CHECK(t.At(kSnapshotIsolation) == "no-write-order");
}

TEST_CASE("Write orders: the search agrees with brute force on random blind writes") {
  for (const IsolationLevel level : {kSnapshotIsolation, kSerializable}) {
    uint32_t holds = 0;
    uint32_t by_search = 0;
    for (uint64_t seed = 0; seed < 3000; ++seed) {
      Random random = Random(seed).Split("blind writes");
      const History history = RandomBlindWrites(random);
      const CheckReport report = CheckRegisters(history, {.level = level});
      const bool allowed = BruteForceAllowed(history, TxnModel::kRwRegister, level);
      INFO("seed " << seed << ": " << report.ToString());
      REQUIRE(report.verdict == (allowed ? Verdict::kHolds : Verdict::kBroken));
      holds += allowed ? 1 : 0;
      by_search += report.Has("no-write-order") ? 1 : 0;
    }
    CHECK(holds > 1000);
    CHECK(by_search > 100);
  }
}

TEST_CASE("Write orders: long histories of a sound store are decided in a tenth of the budget") {
  for (const IsolationLevel level : {kSnapshotIsolation, kStrongSnapshotIsolation}) {
    for (uint64_t seed = 0; seed < 4; ++seed) {
      Random random(seed);
      const StoreOptions store{.model = TxnModel::kRwRegister,
                               .promise = StorePromise::kStrongSnapshotIsolation,
                               .txns = 5000,
                               .writes_per_key = 1000,
                               .unknown = 0.05};
      const CheckReport report =
          CheckRegisters(RunReferenceStore(store, random).Build(), {.level = level, .order_steps_max = 4'000'000});
      INFO(IsolationLevelName(level) << ": " << report.ToString());
      CHECK(report.holds());
    }
  }
}

}  // namespace
}  // namespace orrery::check
