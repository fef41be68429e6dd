#include "pd/operators.h"

#include <doctest/doctest.h>

#include "pd/cluster_view.h"

using namespace orrery;

namespace {

constexpr StoreLife On(uint64_t store) {
  return {StoreId(store), Incarnation(1)};
}

Instant At(int64_t second) {
  return Instant::FromNanos(0) + seconds(second);
}

/// Region 2 with voters on stores 1 to 3, and what its leader reports of it.
struct Fixture {
  Operators operators;
  RegionReport report;

  Fixture() {
    report.region = {.id = RegionId(2), .epoch = {.version = 1, .conf_version = 1}};
    report.leader = PeerId(1);
    for (uint64_t id = 1; id <= 3; ++id) report.region.members.push_back({.peer = PeerId(id), .life = On(id)});
  }

  Operator Move(Purpose purpose = Purpose::kRepair) const {
    return {.region = RegionId(2),
            .purpose = purpose,
            .reason = "moves",
            .steps = {AddLearner(On(4)), Promote(On(4), On(3)), Remove(On(3))}};
  }
  void Start(Operator what) { REQUIRE(operators.Start(std::move(what), report.region, At(0)).ok()); }
  /// What the leader is told; nothing if nothing.
  std::optional<Step> Hear(int64_t second) {
    const std::optional<Instruction> next = operators.Hear(report, At(second));
    if (!next) return std::nullopt;
    CHECK(next->epoch == report.region.epoch);
    return next->step;
  }
  std::vector<RegionMember>& members() { return report.region.members; }
};

}  // namespace

TEST_CASE("Operators: a step is done when a report shows it, and is told until then") {
  Fixture f;
  f.Start(f.Move());
  CHECK(f.Hear(1) == AddLearner(On(4)));
  CHECK(f.Hear(2) == AddLearner(On(4)));
  f.members().push_back({.peer = PeerId(4), .life = On(4), .learner = true});
  f.report.pending = {PeerId(4)};
  CHECK(f.Hear(3) == AddLearner(On(4)));  // It has not caught up.
  f.report.pending = {};
  CHECK(f.Hear(4) == Promote(On(4), On(3)));
  f.members()[3].learner = false;
  CHECK(f.Hear(5) == Promote(On(4), On(3)));  // Both vote: the joint change is not over.
  f.members()[2].learner = true;
  CHECK(f.Hear(6) == Remove(On(3)));
  f.members().erase(f.members().begin() + 2);
  CHECK(!f.Hear(7).has_value());
  REQUIRE(f.operators.history().size() == 1);
  CHECK(f.operators.history().front().end == Operators::End::kFinished);
  CHECK(f.operators.under_way().empty());
}

// An operator that was to remove one of four replicas was planned on old news: another one had gone. It went on, and
// took the third. Found by the convergence test, seeds 2 and 46.
TEST_CASE("Operators: members that changed otherwise end it, before it does harm") {
  Fixture f;
  f.members().push_back({.peer = PeerId(4), .life = On(4)});
  f.Start({.region = RegionId(2), .reason = "leaves store 3", .steps = {Remove(On(3))}});
  f.members().pop_back();
  CHECK(!f.Hear(1).has_value());
  CHECK(f.operators.history().back().end == Operators::End::kCancelled);
}

TEST_CASE("Operators: a removal ends if the voter that was to lead has lost its vote meanwhile") {
  Fixture f;
  // A joint configuration is reported with the voters of both sides, so one of them seems to be spare.
  f.members().push_back({.peer = PeerId(4), .life = On(4)});
  f.Start({.region = RegionId(2), .reason = "leaves store 1", .steps = {TransferLeader(On(3), On(1)), Remove(On(1))}});
  f.members().at(2).learner = true;
  f.report.leader = PeerId(2);
  CHECK(!f.Hear(1).has_value());
  CHECK(f.operators.under_way().empty());
}

TEST_CASE("Operators: what cannot be done any more is cancelled") {
  Fixture f;
  f.Start({.region = RegionId(2), .reason = "gets another leader", .steps = {TransferLeader(On(3))}});
  CHECK(f.Hear(1) == TransferLeader(On(3)));
  f.members().pop_back();
  CHECK(!f.Hear(2).has_value());
  CHECK(f.operators.history().back().end == Operators::End::kCancelled);
  CHECK(f.operators.history().back().why == "the region has changed: cannot let store 3 lead");
}

TEST_CASE("Operators: a split that finds no halves does not block the region") {
  for (const bool in_halves : {true, false}) {
    Fixture f;
    const Step split{.kind = Step::Kind::kSplit, .keys = in_halves ? std::vector<Bytes>() : std::vector<Bytes>{"k"}};
    const auto start = [&f](const Step& step, Duration at) {
      return f.operators.Start({.region = RegionId(2), .steps = {step}}, f.report.region, Instant() + at).ok();
    };
    REQUIRE(start(split, seconds(0)));
    CHECK_FALSE(start(TransferLeader(On(3)), milliseconds(999)));
    CHECK(start(TransferLeader(On(3)), seconds(1)) == in_halves);
  }
}

TEST_CASE("Operators: a merge that waits for a member does not block the region") {
  Fixture f;
  const auto start = [&f](const Step& step, Duration at) {
    return f.operators.Start({.region = RegionId(2), .steps = {step}}, f.report.region, Instant() + at).ok();
  };
  REQUIRE(start(Absorb(f.report.region, Region()), seconds(0)));
  CHECK_FALSE(start(Split(f.report.region, {"k"}), seconds(2)));
  CHECK(start(Split(f.report.region, {"k"}), seconds(3)));
}

TEST_CASE("Operators: each step has its time, and a large region more of it") {
  Fixture f;
  f.report.size_bytes = uint64_t{100} << 20;
  f.Start(f.Move());
  CHECK(f.Hear(1).has_value());
  f.operators.Tick(At(700));
  CHECK(f.operators.under_way().size() == 1);
  f.operators.Tick(At(701));
  CHECK(f.operators.history().back().end == Operators::End::kTimedOut);
  CHECK(f.operators.under_way().empty());
}

TEST_CASE("Operators: one for each region; what is more urgent takes over; none is forgotten") {
  Fixture f;
  f.Start(f.Move(Purpose::kBalance));
  CHECK(f.operators.Start(f.Move(Purpose::kBalance), f.report.region, At(1)).code() == StatusCode::kAlreadyExists);
  CHECK(f.operators.Start(f.Move(Purpose::kRepair), f.report.region, At(1)).ok());
  CHECK(f.operators.history().size() == 1);
  CHECK(f.operators.Cancel(RegionId(2), "enough", At(2)).ok());
  CHECK(f.operators.Cancel(RegionId(2), "enough", At(2)).code() == StatusCode::kNotFound);
  f.Start(f.Move());
  f.operators.CancelAll("leadership is lost", At(3));
  CHECK(f.operators.history().size() == 3);
  CHECK(f.operators.history().back().why == "leadership is lost");
}

TEST_CASE("Cluster view: late reports change nothing") {
  Fixture f;
  ClusterView view;
  f.report.term = Term(2);
  f.report.applied = LogIndex(5);
  CHECK(view.HearRegion(f.report).ok());
  RegionReport late = f.report;
  late.applied = LogIndex(4);
  CHECK(view.HearRegion(late).code() == StatusCode::kConflict);
  late.term = Term(1);
  late.applied = LogIndex(9);
  CHECK(view.HearRegion(late).code() == StatusCode::kConflict);
  late = f.report;
  late.leader = PeerId(9);
  CHECK(view.HearRegion(late).code() == StatusCode::kInvalidArgument);
  late = f.report;
  late.region.id = kPdRegion;
  CHECK(view.HearRegion(late).code() == StatusCode::kInvalidArgument);
  CHECK(view.HearStore({.life = On(1)}).code() == StatusCode::kNotFound);
}
