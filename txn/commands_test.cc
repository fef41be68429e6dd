#include "txn/commands.h"

#include <doctest/doctest.h>

#include <functional>

#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/slice_limit.h"
#include "runtime/node.h"
#include "runtime/runtime.h"
#include "sim/world.h"
#include "storage/testing/model_engine.h"

// How a leader chooses commit timestamps, on a region without Raft.

namespace orrery::txn {
namespace {

/// Leads an empty region, and reports every proposal as applied a millisecond later.
class LoneLeader final : public Node, private Leadership {
 public:
  static void Tell(const std::function<void(LoneLeader&)>& story) {
    sim::World world({.choices = {.buggify_active = 0}});
    bool done = false;
    const auto make = [&](Runtime& own) {
      auto leader = std::make_unique<LoneLeader>(own);
      leader->story_ = own.domain.Spawn("story", [&, &self = *leader] {
        story(self);
        done = true;
      });
      return leader;
    };
    world.AddNode(NodeId(1), make, {.has_engine = false});
    world.BootAll();
    world.RunUntil([&] { return done; }, seconds(10));
    CHECK(done);
  }

  explicit LoneLeader(Runtime& own)
      : runtime(own),
        leaders(own, [this](RegionId) -> const GarbagePoints& { return garbage_; }),
        deadlocks_(own, {}),
        commands_(own, leaders, deadlocks_) {
    leaders.UseTimestamps([](Deadline) { return kNow; });
    leaders.OnLeadershipBegins(*this);
  }
  void RequestStop() override {}

  void LearnReads() {
    learning_ = runtime.domain.Spawn("learning", [this] { leaders.LearnReads(); });
    runtime.scheduler.SleepFor(milliseconds(1));
  }
  /// The commit timestamp that the leader has chosen for the keys "a" to "e"; zero if it has chosen none.
  Timestamp Prewrite(bool one_phase) {
    std::vector<KeyMutation> mutations;
    for (const char* key : {"a", "b", "c", "d", "e"}) mutations.push_back({.row_key = key});
    const PrewriteTerms terms{.primary = "a", .start = Timestamp(10), .async_commit = true, .one_phase = one_phase};
    const PrewriteAnswer answer = commands_.Prewrite(region_.id, terms, mutations, Deadline::Never()).value();
    return one_phase ? answer.one_phase_commit : answer.min_commit;
  }

  static constexpr Timestamp kNow{1000};
  Runtime& runtime;
  Leaders leaders;

 private:
  const Region& region() const override { return region_; }
  Term term() const override { return Term(1); }
  RegionSnapshot Snapshot() override { return {region_, LogIndex(), engine_.TakeSnapshot()}; }
  void Confirm(Deadline, Callback<void(Status)> done) override { done(Status::Ok()); }
  void Propose(Bytes, ProposeDone done) override {
    applying_ = runtime.domain.Spawn("applying", [this, tell = std::move(done)]() mutable {
      runtime.scheduler.SleepFor(milliseconds(1));
      tell(ApplyOutcome());
    });
  }

  const Region region_{.id = RegionId(3)};
  const GarbagePoints garbage_{};
  testing::ModelEngine engine_;
  Deadlocks deadlocks_;
  Commands commands_;
  Task applying_;
  Task learning_;
  Task story_;
};

TEST_CASE("Commands: a new leader chooses no commit timestamp before it knows what its predecessors may have read") {
  LoneLeader::Tell([](LoneLeader& leader) {
    for (const bool one_phase : {false, true}) CHECK(leader.Prewrite(one_phase) == Timestamp());
    leader.LearnReads();
    for (const bool one_phase : {false, true}) CHECK(leader.Prewrite(one_phase) > LoneLeader::kNow);
  });
}

TEST_CASE("Commands: wherever a prewrite yields, it commits after every read that has found its keys unlocked") {
  const SliceLimit yields_everywhere(1);
  for (const bool one_phase : {false, true}) {
    LoneLeader::Tell([one_phase](LoneLeader& leader) {
      leader.LearnReads();
      LockTable& locks = leader.leaders.lock_table();
      Timestamp last_read = LoneLeader::kNow;
      const Task reader = leader.runtime.domain.Spawn("reader", [&] {
        for (; !locks.Holds("a"); leader.runtime.scheduler.Yield()) locks.Raise(last_read = last_read.Next());
      });
      const Timestamp commit = leader.Prewrite(one_phase);
      CHECK(commit > last_read);
      CHECK(last_read.value() > LoneLeader::kNow.value() + 5);
    });
  }
}

}  // namespace
}  // namespace orrery::txn
