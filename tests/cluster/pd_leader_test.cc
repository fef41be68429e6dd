#include "pd/service/pd_leader.h"

#include <doctest/doctest.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "runtime/fiber/change_scope.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "sim/world.h"

// The placement driver's leader over a log that the test controls.

namespace orrery {
namespace {

constexpr ClusterId kLedCluster{7};

RegionMember VoterOn(uint64_t store) {
  return {.peer = PeerId(store), .life = {StoreId(store), Incarnation(1)}};
}

/// A placement driver on stores 1 and 2 that keeps one replica of each region. Its log commits at once, unless
/// it is stalled.
class LedDriver final : public Node, private Leadership {
 public:
  LedDriver(Runtime& runtime, const std::function<void(LedDriver&)>& story)
      : leader(
            runtime, {.cluster = kLedCluster, .replicas = 1, .plans = false},
            [this]() -> const PdState& { return state; },
            [](const std::set<StoreId>&, bool) { return std::optional<ClockReading>(); }),
        runtime_(runtime) {
    tasks_.push_back(runtime.domain.Spawn("story", [this, story] {
      // Without the clocks of other members, a leader issues timestamps only if the log has a time.
      state.Apply(last_, {.records = {TimestampsBelow{1000}}}, [](ByteView, std::optional<ByteView>) {});
      leader.OnLeadershipBegins(*this);
      Sleep();
      story(*this);
    }));
  }

  /// Ends the leadership and begins another, which knows only the log.
  void LeadAnew() {
    leader.OnLeadershipEnds(kPdRegion);
    leader.OnLeadershipBegins(*this);
    Sleep();
  }

  /// Registers a store that says that it holds so many replicas.
  Status Register(uint64_t store, uint32_t replicas, Incarnation incarnation = Incarnation(1)) {
    const Registration registration{
        .cluster = kLedCluster, .life = {StoreId(store), incarnation}, .address = "store" + std::to_string(store)};
    return leader.Register(registration, {.replicas = replicas}).status();
  }
  /// Reports a region that holds every key, with these members and `other_voters`. Returns what it is told to do.
  std::string Report(std::vector<RegionMember> members, uint64_t conf_version) {
    const PeerId leading = other_voters.empty() ? members.front().peer : other_voters.front().peer;
    members.append_range(other_voters);
    const Region region{
        .id = RegionId(1000), .epoch = {.version = 9, .conf_version = conf_version}, .members = members};
    const std::optional<Instruction> next = leader.Hear(RegionReport{.region = region, .leader = leading}).value();
    Sleep();
    return next ? ToString(next->step) : "";
  }
  void ReportRegionOn(uint64_t store, uint64_t conf_version) { Report({VoterOn(store)}, conf_version); }

  /// Asks for the region to move from store 1 to store 3. The learner is added, which nobody has reported yet.
  void BeginMove(uint64_t conf_version = 1) {
    for (const uint64_t store : {1, 2, 3, 4, 5}) {
      CHECK(Register(store, 0).ok());
      constexpr uint64_t kDiskBytes = uint64_t{100} << 30;
      const StoreReport report{.life = VoterOn(store).life, .capacity_bytes = kDiskBytes, .free_bytes = kDiskBytes};
      CHECK(leader.Hear(report).ok());
    }
    ReportRegionOn(1, conf_version);
    const RegionWish move{
        .kind = RegionWish::Kind::kMove, .region = RegionId(1000), .from = StoreId(1), .to = StoreId(3), .keys = {}};
    CHECK(leader.ChangeRegion(move).status().ToString() == "OK");
    ReportRegionOn(1, conf_version);
  }
  /// Reports that this learner has caught up. Returns what the region is told to do.
  std::string ReportLearner(uint64_t conf_version = 2) {
    return Report({VoterOn(1), {.peer = PeerId(30), .life = VoterOn(3).life, .learner = true}}, conf_version);
  }

  /// Sends `request` ten times while the log is stalled. Returns how many commands were proposed.
  size_t ProposalsOfRepeats(const std::function<void()>& request) {
    const size_t before = proposals_;
    log_is_stalled_ = true;
    for (int repeat = 0; repeat < 10; ++repeat) Later(request);
    Sleep();
    log_is_stalled_ = false;
    log_moves_.NotifyAll();
    runtime_.scheduler.SleepFor(milliseconds(100));
    return proposals_ - before;
  }

  PdState state;
  PdLeader leader;
  bool log_is_full = false;
  std::vector<RegionMember> other_voters;  ///< Of every reported region. The first of them leads it.
  /// Is called after each command has been applied and answered.
  std::function<void()> after_command = [] {};
  Status confirmation;  ///< What each request to confirm the leadership gets.

 private:
  void Sleep() { runtime_.scheduler.SleepFor(milliseconds(10)); }
  void RequestStop() override {}

  const Region& region() const override { return group_; }
  Term term() const override { return Term(1); }
  RegionSnapshot Snapshot() override { ORRERY_UNREACHABLE("the leader reads the state directly"); }
  void Propose(Bytes command, ProposeDone done) override {
    ++proposals_;
    Later([this, command = std::move(command), done = std::move(done), refused = log_is_full]() mutable {
      if (refused) return done(Status(StatusCode::kBusy, "the log is full"));
      log_moves_.Await([this] { return !log_is_stalled_; });
      last_ = last_.Next();
      const auto ignore_row = [](ByteView, std::optional<ByteView>) {};
      done(ApplyOutcome{.code = state.Apply(last_, DecodePdCommand(command).value(), ignore_row), .index = last_});
      after_command();
    });
  }
  void Confirm(Deadline, Callback<void(Status)> done) override {
    Later([this, done = std::move(done)]() mutable { done(confirmation); });
  }
  void Later(auto callback) { tasks_.push_back(runtime_.domain.Spawn({"log", tasks_.size()}, std::move(callback))); }

  Runtime& runtime_;
  const Region group_{.id = kPdRegion, .members = {VoterOn(1), VoterOn(2)}};
  LogIndex last_;
  size_t proposals_ = 0;
  bool log_is_stalled_ = false;
  Condition log_moves_;
  std::vector<Task> tasks_;
};

void LeadDriver(const std::function<void(LedDriver&)>& story) {
  sim::WorldOptions options;
  options.choices.calm.fill(true);
  sim::World world(options);
  bool ended = false;
  const auto whole_story = [&](LedDriver& driver) {
    story(driver);
    ended = true;
  };
  world.AddNode(NodeId(1), [&](Runtime& runtime) { return std::make_unique<LedDriver>(runtime, whole_story); },
                {.has_engine = false});
  world.BootAll();
  CHECK(world.RunUntil([&] { return ended; }, seconds(10)) == sim::RunOutcome::kConditionMet);
}

TEST_CASE("PdLeader: a store that holds replicas before it registers is accepted only if a group names it") {
  LeadDriver([](LedDriver& driver) {
    CHECK(driver.Register(1, 0).ok());
    CHECK(driver.Register(2, 1).ok());  // A member of the driver's own group.
    CHECK(driver.Register(3, 1).code() == StatusCode::kConflict);
    driver.ReportRegionOn(3, 1);
    CHECK(driver.Register(3, 1, Incarnation(2)).code() == StatusCode::kConflict);
    CHECK(driver.Register(3, 1).ok());
  });
}

TEST_CASE("PdLeader: a drained store can be removed although the log refused the last report of its region") {
  LeadDriver([](LedDriver& driver) {
    const StoreId drained(3);
    for (const uint64_t store : {1, 2, 3}) CHECK(driver.Register(store, 0).ok());
    driver.ReportRegionOn(3, 1);
    CHECK(driver.leader.DrainStore(drained).ok());
    CHECK(driver.leader.RemoveStore(drained).code() == StatusCode::kConflict);
    driver.log_is_full = true;
    driver.ReportRegionOn(1, 2);  // Then the region sleeps, and reports no more.
    driver.log_is_full = false;
    CHECK(driver.state.regions().Find(RegionId(1000))->MemberOn(drained) != nullptr);
    CHECK(driver.leader.RemoveStore(drained).ToString() == "OK");
  });
}

TEST_CASE("PdLeader: a new leader removes no store, and calls none empty, before every region has reported to it") {
  LeadDriver([](LedDriver& driver) {
    const StoreId drained(3);
    for (const uint64_t store : {1, 2, 3}) CHECK(driver.Register(store, 0).ok());
    driver.ReportRegionOn(1, 1);
    driver.log_is_full = true;
    driver.Report({VoterOn(1), VoterOn(3)}, 3);
    driver.log_is_full = false;
    driver.LeadAnew();
    CHECK(driver.leader.DrainStore(drained).ok());
    CHECK(driver.leader.ShowStore(drained).value().replicas == 1);
    CHECK(driver.leader.Overview().value().stores.at(2).replicas == 1);
    CHECK(driver.leader.RemoveStore(drained).code() == StatusCode::kUnavailable);
    driver.ReportRegionOn(1, 5);
    CHECK(driver.leader.ShowStore(drained).value().replicas == 0);
    CHECK(driver.leader.Overview().value().stores.at(2).replicas == 0);
    CHECK(driver.leader.RemoveStore(drained).ToString() == "OK");
    driver.LeadAnew();
    CHECK(driver.leader.RemoveStore(drained).ToString() == "OK");
  });
}

TEST_CASE("PdLeader: a learner gets no vote if its store was removed before the region reported it") {
  LeadDriver([](LedDriver& driver) {
    driver.BeginMove();
    CHECK(driver.leader.DrainStore(StoreId(3)).ok());
    CHECK(driver.leader.RemoveStore(StoreId(3)).ToString() == "OK");
    CHECK(driver.ReportLearner().empty());
    CHECK(driver.ReportLearner().empty());
  });
}

TEST_CASE("PdLeader: a learner is promoted only once the log has it, however many voters its region has") {
  for (const std::vector<RegionMember>& others : {std::vector<RegionMember>{}, {VoterOn(4), VoterOn(5)}}) {
    CAPTURE(others.size());
    LeadDriver([&](LedDriver& driver) {
      driver.other_voters = others;
      driver.BeginMove();
      driver.log_is_full = true;
      CHECK(driver.ReportLearner() == ToString(AddLearner(VoterOn(3).life)));
      driver.log_is_full = false;
      CHECK(driver.ReportLearner() == ToString(AddLearner(VoterOn(3).life)));
      CHECK(driver.ReportLearner() == (others.empty() ? "promote store 3" : "promote store 3 instead of store 1"));
    });
  }
}

TEST_CASE("PdLeader: the record of an earlier replica on a store does not let a new learner there be promoted") {
  LeadDriver([](LedDriver& driver) {
    for (const uint64_t store : {1, 2, 3, 4, 5}) CHECK(driver.Register(store, 0).ok());
    driver.Report({VoterOn(1), VoterOn(3)}, 1);
    driver.log_is_full = true;
    driver.BeginMove(2);
    CHECK(driver.ReportLearner(3) == ToString(AddLearner(VoterOn(3).life)));
  });
}

TEST_CASE("PdLeader: repeated requests add nothing to a stalled log") {
  LeadDriver([](LedDriver& driver) {
    CHECK(driver.ProposalsOfRepeats([&] { CHECK(driver.Register(1, 0).ok()); }) == 1);
    for (const uint64_t store : {2, 3}) CHECK(driver.Register(store, 0).ok());
    CHECK(driver.ProposalsOfRepeats([&] { driver.ReportRegionOn(3, 1); }) == 1);
    CHECK(driver.ProposalsOfRepeats([&] { CHECK(driver.leader.DrainStore(StoreId(3)).ok()); }) == 1);
    driver.log_is_full = true;
    driver.ReportRegionOn(1, 2);
    driver.log_is_full = false;
    // The region's record, then the removal.
    CHECK(driver.ProposalsOfRepeats([&] { CHECK(driver.leader.RemoveStore(StoreId(3)).ok()); }) == 2);
    const auto finalize = [&] {
      CHECK(driver.leader.FinalizeVersion(kClusterVersion, {VoterOn(1).life, VoterOn(2).life}).ok());
    };
    CHECK(driver.ProposalsOfRepeats(finalize) == 2);  // A barrier, then the version.
    CHECK(driver.state.version() == kClusterVersion);
  });
}

TEST_CASE("PdLeader: a leader whose queue of reads is full is busy, and one without a quorum does not lead") {
  LeadDriver([](LedDriver& driver) {
    driver.confirmation = Status(StatusCode::kBusy, "too many reads wait for a quorum");
    CHECK(driver.leader.ShowGc().code() == StatusCode::kBusy);
    driver.confirmation = Status(StatusCode::kTimeout, "no quorum answers");
    CHECK(driver.leader.ShowGc().code() == StatusCode::kNotLeader);
  });
}

TEST_CASE("PdLeader: no error denies a change that the log has taken") {
  const Deadline never = Deadline::Never();
  const ServiceOrder hold{.service = "export", .safe_point = Timestamp(5), .lifetime_ms = 60'000};
  const std::map<std::string, std::function<Status(LedDriver&)>> changes = {
      {"register", [](LedDriver& d) { return d.Register(4, 0); }},
      {"drain", [](LedDriver& d) { return d.leader.DrainStore(StoreId(2)); }},
      {"keep", [](LedDriver& d) { return d.leader.KeepStore(StoreId(3)); }},
      {"remove", [](LedDriver& d) { return d.leader.RemoveStore(StoreId(3)); }},
      {"settings",
       [](LedDriver& d) {
         return d.leader.ChangeSettings({{"leader_moves", "7"}}, d.state.decided_at()).status();
       }},
      {"hold", [&](LedDriver& d) { return d.leader.OrderService(hold).status(); }},
      {"safe point", [](LedDriver& d) { return d.leader.RaiseGcSafePoint(Timestamp(5)).status(); }},
      {"create keyspace", [&](LedDriver& d) { return d.leader.CreateKeyspace({.name = "new"}, never).status(); }},
      {"delete keyspace",
       [&](LedDriver& d) { return d.leader.DeleteKeyspace({.name = "old", .id = 1}, never).status(); }},
      {"advance time",
       [&](LedDriver& d) { return d.leader.AdvanceTime(d.state.timestamps_below_ms() + 3'600'000, never).status(); }}};
  for (const auto& change : changes) {
    for (const bool is_deposed : {false, true}) {
      CAPTURE(change.first);
      CAPTURE(is_deposed);
      LeadDriver([&](LedDriver& driver) {
        for (const uint64_t store : {1, 2, 3}) CHECK(driver.Register(store, 0).ok());
        driver.ReportRegionOn(1, 1);
        CHECK(driver.leader.DrainStore(StoreId(3)).ok());
        CHECK(driver.leader.CreateKeyspace({.name = "old"}, never).ok());
        driver.after_command = [&driver, is_deposed] {
          driver.confirmation = Status(StatusCode::kTimeout, "no quorum answers");
          if (is_deposed && driver.leader.leads()) driver.leader.OnLeadershipEnds(kPdRegion);
        };
        // The dispatchers of both protocols call each handler in such a scope.
        const Status answer = AsOneChange([&] { return change.second(driver); });
        CHECK_FALSE(driver.confirmation.ok());
        CHECK_MESSAGE((answer.ok() || answer.code() == StatusCode::kUnknownOutcome), answer.ToString());
        // A request that has changed nothing still gets an error that says so.
        CHECK(driver.leader.ChangeSettings({}, LogIndex()).code() == StatusCode::kNotLeader);
      });
    }
  }
}

}  // namespace
}  // namespace orrery
