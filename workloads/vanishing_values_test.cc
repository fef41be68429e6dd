// When a register may lose its value without a write: to a range deletion, or to its TTL.
#include <doctest/doctest.h>

#include <optional>
#include <vector>

#include "workloads/expiries.h"
#include "workloads/judge.h"
#include "workloads/range_deletions.h"

namespace orrery {
namespace {

using check::Outcome;

/// The history of one register.
struct OneRegister {
  OutcomeTally outcomes;
  Recorder recorder{1, outcomes};
  check::Value key = recorder.Int(0);
  check::Value one = recorder.Int(1);

  void Do(const check::MicroOp& micro) {
    recorder.history().Complete(recorder.InvokeAside(micro), Outcome::kOk, {micro});
  }
  bool Linearizable() const { return JudgeRegisters(recorder.history()).verdict == LawReport::Verdict::kHolds; }
};

/// A deletion is seen to pass the key; then the key is written and read, still during the call.
struct WriteDuringDeletion : OneRegister {
  WriteDuringDeletion() {
    Do(check::Write(key, recorder.Int(7)));
    call = recorder.InvokeAside(check::Write(key, check::kNil));
    deleting.emplace(deletions, std::vector{key});
    Do(check::Read(key));
    const RangeDeletions::Writing writing(deletions, key, one);
    Do(check::Write(key, one));
    Do(check::Read(key, one));
  }
  void End(Outcome outcome) {
    deleting->End(outcome);
    recorder.history().Complete(call, outcome);
  }

  RangeDeletions deletions{recorder};
  std::optional<RangeDeletions::Deleting> deleting;
  check::OpIndex call = 0;
};

TEST_CASE("Range deletions: a value written during the call may go or stay") {
  for (const bool stays : {true, false}) {
    WriteDuringDeletion r;
    r.End(Outcome::kOk);
    r.Do(check::Read(r.key, stays ? r.one : check::kNil));
    CHECK(r.Linearizable());
  }
}

TEST_CASE("Range deletions: a value that outlives the call is lost later only if the outcome is unknown") {
  for (const Outcome outcome : {Outcome::kOk, Outcome::kUnknown}) {
    WriteDuringDeletion r;
    r.End(outcome);
    r.Do(check::Read(r.key, r.one));
    r.Do(check::Read(r.key));
    CHECK(r.Linearizable() == (outcome == Outcome::kUnknown));
  }
}

/// Two stores, at 10.2 s and 11.2 s, acknowledge a TTL of 2 s: the value expires at 13 s or at 14 s.
struct ValueWithTtl : OneRegister {
  ValueWithTtl() {
    StoresAt({10'200, 11'200});
    expiries.Begin(&time);
    expiries.Write(key, one, 2);
    Do(check::Write(key, one));
    expiries.Written(key, one);
  }
  void StoresAt(const std::vector<uint64_t>& times_ms) { time.Note(times_ms); }
  void Finds(check::Value value) {
    const ClusterTime::Mark began = expiries.Begin(&time);
    expiries.Advance();
    Do(check::Read(key, value));
    expiries.Saw(began, key, value);
  }

  ClusterTime time;
  Expiries expiries{recorder};
};

TEST_CASE("Expiries: a value must not vanish before some store reaches its earliest expiry") {
  for (const uint64_t fastest_ms : {12'999U, 13'000U}) {
    ValueWithTtl r;
    r.StoresAt({10'200, fastest_ms});
    r.Finds(check::kNil);
    CHECK(r.Linearizable() == (fastest_ms == 13'000));
  }
}

TEST_CASE("Expiries: a value must be gone once every store is past its latest expiry") {
  ValueWithTtl r;
  r.StoresAt({13'999, 20'000});
  r.Finds(r.one);
  CHECK(r.expiries.overdue().empty());
  r.StoresAt({14'000, 20'000});
  r.Finds(r.one);
  CHECK(!r.expiries.overdue().empty());
}

TEST_CASE("Expiries: a value whose write had no answer must expire once it was seen") {
  ValueWithTtl r;
  const check::Value two = r.recorder.Int(2);
  r.expiries.Write(r.key, two, 2);
  r.StoresAt({20'000, 20'000});
  r.Finds(two);
  r.StoresAt({21'999, 22'000});
  r.Finds(two);
  CHECK(r.expiries.overdue().empty());
  r.StoresAt({22'000, 22'000});
  r.Finds(two);
  CHECK(!r.expiries.overdue().empty());
}

TEST_CASE("Expiries: a store that restarts during a read may not know that the value is overdue") {
  ValueWithTtl r;
  r.StoresAt({20'000, 20'000});
  const ClusterTime::Mark began = r.expiries.Begin(&r.time);
  r.StoresAt({0, 20'000});
  r.StoresAt({21'000, 21'000});
  r.expiries.Saw(began, r.key, r.one);
  CHECK(r.expiries.overdue().empty());
}

}  // namespace
}  // namespace orrery
