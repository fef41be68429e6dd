// Reference stores: what keeps its promise must pass, what has a seeded bug must fail.
#include "workloads/check/proof/reference_store.h"
#include "workloads/check/proof/witness_check.h"

#include <doctest/doctest.h>

#include "workloads/check/isolation/isolation.h"

namespace orrery::check {
namespace {

using enum IsolationLevel;

constexpr uint64_t kSeeds = 8;

StoreOptions Busy(TxnModel model, StorePromise promise, StoreBug bug) {
  StoreOptions options;
  options.model = model;
  options.promise = promise;
  options.bug = bug;
  options.txns = 400;
  options.writes_per_key = 30;
  options.unknown = 0.02;
  options.read_before_write = model == TxnModel::kRwRegister;
  return options;
}

bool Holds(const StoreOptions& options, IsolationLevel level, uint64_t seed) {
  Random random = Random(seed).Split(StoreBugName(options.bug));
  const History history = RunReferenceStore(options, random).Build();
  const CheckReport report = CheckIsolation(history, options.model, {.level = level}).value();
  CHECK(WitnessFault(history, options.model, level, report) == "");
  return report.holds();
}

/// How many of the seeds pass.
uint64_t Passes(TxnModel model, StorePromise promise, StoreBug bug, IsolationLevel level) {
  uint64_t passes = 0;
  for (uint64_t seed = 0; seed < kSeeds; ++seed) passes += Holds(Busy(model, promise, bug), level, seed) ? 1 : 0;
  return passes;
}

TEST_CASE("Reference stores: a sound store passes at its promise and below") {
  for (TxnModel model : {TxnModel::kListAppend, TxnModel::kRwRegister}) {
    const auto passes = [&](StorePromise promise, IsolationLevel level) {
      return Passes(model, promise, StoreBug::kNone, level) == kSeeds;
    };
    CHECK(passes(StorePromise::kReadCommitted, kReadCommitted));
    CHECK(passes(StorePromise::kSnapshotIsolation, kSnapshotIsolation));
    CHECK(passes(StorePromise::kSnapshotIsolation, kReadCommitted));
    CHECK(passes(StorePromise::kStrongSnapshotIsolation, kStrongSnapshotIsolation));
    CHECK(passes(StorePromise::kStrongSnapshotIsolation, kStrongSessionSnapshotIsolation));
    CHECK(passes(StorePromise::kSerializable, kSerializable));
    CHECK(passes(StorePromise::kSerializable, kSnapshotIsolation));
    CHECK(passes(StorePromise::kStrictSerializable, kStrictSerializable));
    CHECK(passes(StorePromise::kStrictSerializable, kStrongSessionSerializable));
    CHECK(passes(StorePromise::kStrictSerializable, kStrongSnapshotIsolation));
  }
}

TEST_CASE("Reference stores: a sound store fails above its promise") {
  for (TxnModel model : {TxnModel::kListAppend, TxnModel::kRwRegister}) {
    const auto fails = [&](StorePromise promise, IsolationLevel level) {
      return Passes(model, promise, StoreBug::kNone, level) == 0;
    };
    CHECK(fails(StorePromise::kReadCommitted, kSnapshotIsolation));
    CHECK(fails(StorePromise::kSnapshotIsolation, kStrongSnapshotIsolation));
    CHECK(fails(StorePromise::kSnapshotIsolation, kStrongSessionSnapshotIsolation));
    CHECK(fails(StorePromise::kSnapshotIsolation, kSerializable));
    CHECK(fails(StorePromise::kStrongSnapshotIsolation, kSerializable));
    CHECK(fails(StorePromise::kSerializable, kStrictSerializable));
    CHECK(fails(StorePromise::kSerializable, kStrongSessionSerializable));
  }
}

struct Seeded {
  StorePromise promise;
  StoreBug bug;
  IsolationLevel level;  // the promise, at which the bug must show
  bool registers_too;
};

TEST_CASE("Reference stores: every seeded bug breaks the promise in every run") {
  const Seeded all[] = {
      {StorePromise::kSnapshotIsolation, StoreBug::kNoWriteCheck, kSnapshotIsolation, true},
      {StorePromise::kStrongSnapshotIsolation, StoreBug::kNoWriteCheck, kStrongSnapshotIsolation, true},
      {StorePromise::kSerializable, StoreBug::kNoReadCheck, kSerializable, true},
      {StorePromise::kStrictSerializable, StoreBug::kNoReadCheck, kStrictSerializable, true},
      {StorePromise::kReadCommitted, StoreBug::kDirtyRead, kReadCommitted, true},
      {StorePromise::kStrictSerializable, StoreBug::kDirtyRead, kStrictSerializable, true},
      {StorePromise::kReadCommitted, StoreBug::kIntermediateRead, kReadCommitted, true},
      {StorePromise::kReadCommitted, StoreBug::kAbortedApplied, kReadCommitted, true},
      {StorePromise::kStrictSerializable, StoreBug::kLostWrite, kStrictSerializable, true},
      {StorePromise::kStrongSnapshotIsolation, StoreBug::kLostWrite, kStrongSnapshotIsolation, true},
      {StorePromise::kSnapshotIsolation, StoreBug::kTornCommit, kSnapshotIsolation, true},
      {StorePromise::kStrictSerializable, StoreBug::kTornCommit, kStrictSerializable, true},
      {StorePromise::kSnapshotIsolation, StoreBug::kLongFork, kSnapshotIsolation, true},
      {StorePromise::kSerializable, StoreBug::kLongFork, kSerializable, true},
      {StorePromise::kSnapshotIsolation, StoreBug::kStaleSnapshot, kSnapshotIsolation, true},
      {StorePromise::kStrictSerializable, StoreBug::kStaleSnapshot, kStrictSerializable, true},
      {StorePromise::kReadCommitted, StoreBug::kForgetsOwnWrites, kReadCommitted, true},
      {StorePromise::kSnapshotIsolation, StoreBug::kUnrepeatable, kSnapshotIsolation, true},
      {StorePromise::kReadCommitted, StoreBug::kDoubleApply, kReadCommitted, false},
      {StorePromise::kReadCommitted, StoreBug::kReorder, kReadCommitted, false},
  };
  for (const Seeded& seeded : all) {
    CAPTURE(StoreBugName(seeded.bug));
    CAPTURE(IsolationLevelName(seeded.level));
    CHECK(Passes(TxnModel::kListAppend, seeded.promise, seeded.bug, seeded.level) == 0);
    if (seeded.registers_too) CHECK(Passes(TxnModel::kRwRegister, seeded.promise, seeded.bug, seeded.level) == 0);
  }
}

TEST_CASE("Reference stores: a long fork is named, and is no anomaly of single reads") {
  uint64_t named = 0;
  for (uint64_t seed = 0; seed < kSeeds; ++seed) {
    Random random(seed);
    StoreOptions options = Busy(TxnModel::kListAppend, StorePromise::kSnapshotIsolation, StoreBug::kLongFork);
    options.micros_max = 2;
    const History history = RunReferenceStore(options, random).Build();
    const CheckReport report = CheckIsolation(history, options.model, {.level = kSnapshotIsolation}).value();
    named += report.Has("G-nonadjacent") ? 1 : 0;
    CHECK_FALSE(report.Has("G1a"));
    CHECK_FALSE(report.Has("lost-update"));
  }
  CHECK(named >= kSeeds / 2);  // in the others a tighter cycle hides it
}

}  // namespace
}  // namespace orrery::check
