#include "pd/timestamp_oracle.h"

#include <doctest/doctest.h>

#include <chrono>
#include <cstdio>
#include <vector>

#include "pd/id_pool.h"
#include "runtime/base/random.h"

using namespace orrery;

namespace {

constexpr uint64_t kNow = 1'700'000'000'000;

/// A leader whose log takes every limit at once.
struct Leader {
  TimestampOracle oracle;

  explicit Leader(uint64_t wall_ms, uint64_t below_ms = 0) {
    oracle.Begin(Term(1), below_ms);
    Persist(wall_ms);
  }
  void Persist(uint64_t wall_ms) {
    if (const std::optional<uint64_t> limit = oracle.NextLimit(wall_ms)) oracle.OnLimit(*limit);
  }
  Timestamp Take(uint64_t wall_ms, uint32_t count = 1) { return oracle.Take(count, wall_ms).value().last; }
};

/// What must be certain before a batch is answered.
enum class Before { kLeadsInThatTerm, kLeads };

/// Three members of the placement driver with clocks of their own. One leads; those that led do not notice the end.
/// Clients ask any of them, answers take time, limits may be lost with their leader. Counts timestamps that are not
/// larger than one that was received before they were asked for.
class World {
 public:
  World(uint64_t seed, Before before) : random_(seed), before_(before) {
    for (uint64_t& clock : clocks_) clock = kNow + random_.Below(10'000);
    Elect();
  }

  int Run(int steps) {
    for (int i = 0; i < steps; ++i) Step();
    return violations_;
  }
  int answered() const { return answered_; }

 private:
  struct Request {
    size_t member;
    TimestampBatch batch;
    Timestamp floor;  // The largest one received when it was asked for.
  };
  struct Proposal {
    size_t member;
    Term term;
    uint64_t below_ms;
  };

  void Step() {
    const uint64_t what = random_.Below(100);
    const size_t member = random_.Below(3);
    if (what < 45) return Ask(member);
    if (what < 80) return Answer();
    if (what < 90) return Commit();
    if (what < 96) {
      clocks_[member] += random_.Below(3000);  // It runs, or it was paused.
    } else if (what < 98) {
      clocks_[member] -= random_.Below(5000);
    } else {
      Elect();
    }
  }

  void Ask(size_t member) {
    const uint64_t count = 1 + random_.Skewed(TimestampOracle::kBatchMax);
    const Result<TimestampBatch> batch = oracles_[member].Take(static_cast<uint32_t>(count), clocks_[member]);
    if (batch.ok()) requests_.push_back({.member = member, .batch = batch.value(), .floor = received_});
    const std::optional<uint64_t> limit = oracles_[member].NextLimit(clocks_[member]);
    if (limit) proposals_.push_back({.member = member, .term = terms_[member], .below_ms = *limit});
  }

  void Answer() {
    if (requests_.empty()) return;
    const uint64_t at = random_.Below(requests_.size());
    const Request request = requests_[at];
    requests_.erase(requests_.begin() + static_cast<ptrdiff_t>(at));
    const bool leads = request.member == leader_;
    if (!leads || (before_ == Before::kLeadsInThatTerm && request.batch.term != term_)) return;
    ++answered_;
    violations_ += request.batch.first() <= request.floor ? 1 : 0;
    received_ = std::max(received_, request.batch.last);
  }

  /// The oldest proposal; only what the present leader has proposed can be committed.
  void Commit() {
    if (proposals_.empty()) return;
    const Proposal proposal = proposals_.front();
    proposals_.erase(proposals_.begin());
    if (proposal.term != term_) return;
    committed_ms_ = std::max(committed_ms_, proposal.below_ms);
    oracles_[proposal.member].OnLimit(committed_ms_);
  }

  void Elect() {
    while (!proposals_.empty() && random_.Chance(0.5)) Commit();
    leader_ = random_.Below(3);
    ++term_;
    terms_[leader_] = term_;
    oracles_[leader_].Begin(term_, committed_ms_);
  }

  Random random_;
  const Before before_;
  TimestampOracle oracles_[3];
  uint64_t clocks_[3] = {};
  Term terms_[3];
  size_t leader_ = 0;
  Term term_;
  uint64_t committed_ms_ = 0;
  std::vector<Proposal> proposals_;
  std::vector<Request> requests_;
  Timestamp received_;
  int answered_ = 0;
  int violations_ = 0;
};

}  // namespace

TEST_CASE("Timestamps: a clock that steps back or stands still stops nobody") {
  Leader leader(kNow);
  Timestamp last = leader.Take(kNow);
  CHECK(PhysicalMs(last) == kNow);
  for (const uint64_t wall : {kNow, kNow - 3'600'000, kNow + 5, kNow + 4}) {
    leader.Persist(wall);
    const Timestamp next = leader.Take(wall, 1000);
    CHECK(next.value() - 1000 >= last.value());
    last = next;
  }
  CHECK(PhysicalMs(last) == kNow + 5);
}

TEST_CASE("Timestamps: a full millisecond runs over into the next, and no batch lies in two") {
  Leader leader(kNow);
  leader.Take(kNow, 10);
  const TimestampBatch batch = leader.oracle.Take(TimestampOracle::kBatchMax, kNow).value();
  CHECK(PhysicalMs(batch.first()) == kNow + 1);
  CHECK(PhysicalMs(batch.last) == kNow + 1);
  CHECK(Logical(batch.last) == kLogicalMax);
  CHECK(leader.Take(kNow) == MakeTimestamp(kNow + 2, 0));
  CHECK(leader.oracle.Take(0, kNow).code() == StatusCode::kInvalidArgument);
  CHECK(leader.oracle.Take(TimestampOracle::kBatchMax + 1, kNow).code() == StatusCode::kInvalidArgument);
}

TEST_CASE("Timestamps: a flood neither carries the time ahead nor keeps small batches out") {
  for (const uint64_t lead_ms : {uint64_t{0}, TimestampOracle::kWindowMs - 1}) {
    Leader leader(kNow, kNow + lead_ms);
    int small = 0;
    for (uint64_t passed = 0; passed < 10'000; ++passed) {
      const uint64_t now = kNow + passed;
      for (uint32_t count = TimestampOracle::kBatchMax; count > 1024; count -= 20'000) {
        leader.Persist(now);
        leader.oracle.Take(count, now).status().IgnoreError();
        if (count < 20'000) break;
      }
      small += leader.oracle.Take(1024, now).ok() ? 1 : 0;
      REQUIRE(leader.oracle.next_ms() <= std::max(now, kNow + lead_ms + passed / 2) + 3);
    }
    CHECK(small >= 2400);
  }
}

TEST_CASE("Timestamps: the leads of successive leaders do not add up") {
  TimestampOracle oracle;
  uint64_t below_ms = 0;
  for (uint64_t term = 1; term < 100; ++term) {
    oracle.Begin(Term(term), below_ms);
    below_ms = oracle.NextLimit(kNow + term).value();
    oracle.OnLimit(below_ms);
    CHECK(PhysicalMs(oracle.Take(1, kNow + term).value().last) < kNow + term + TimestampOracle::kWindowMs);
  }
}

TEST_CASE("Timestamps: none at or above the limit in the log; it is raised early, and asked for once") {
  TimestampOracle oracle;
  CHECK(oracle.Take(1, kNow).code() == StatusCode::kNotLeader);
  oracle.Begin(Term(3), kNow + 100);
  CHECK(oracle.Take(1, kNow).code() == StatusCode::kBusy);
  const std::optional<uint64_t> limit = oracle.NextLimit(kNow);
  REQUIRE(limit.has_value());
  CHECK(!oracle.NextLimit(kNow).has_value());
  oracle.OnLimitRefused();
  CHECK(oracle.NextLimit(kNow) == limit);
  oracle.OnLimit(*limit);
  CHECK(PhysicalMs(oracle.Take(1, kNow).value().last) == kNow + 100);  // Above all that an earlier leader gave.
  CHECK(!oracle.NextLimit(kNow + 100).has_value());
  CHECK(oracle.NextLimit(*limit - TimestampOracle::kWindowMs / 2).has_value());
  // The log is slow: a little behind the clock rather than late, but not for long.
  CHECK(PhysicalMs(oracle.Take(1, *limit + 10).value().last) == *limit - 1);
  CHECK(oracle.Take(1, *limit + TimestampOracle::kWindowMs).code() == StatusCode::kBusy);
  oracle.End();
  CHECK(oracle.Take(1, kNow).code() == StatusCode::kNotLeader);
}

TEST_CASE("Timestamps: a log that takes no limit is offered two, and the next when it has caught up") {
  Leader leader(kNow);
  std::vector<uint64_t> offered;
  uint64_t now = kNow;
  for (; now < kNow + 60'000; now += 100) {
    if (const std::optional<uint64_t> limit = leader.oracle.NextLimit(now)) offered.push_back(*limit);
  }
  REQUIRE(offered.size() == 2);
  for (const uint64_t limit : offered) leader.oracle.OnLimit(limit);
  CHECK(leader.oracle.NextLimit(now) == now + TimestampOracle::kWindowMs);
}

TEST_CASE("Timestamps: one that is asked for after another was received is larger, whoever leads") {
  int answered = 0;
  int without_term = 0;
  for (uint64_t seed = 0; seed < 200; ++seed) {
    CAPTURE(seed);
    World world(seed, Before::kLeadsInThatTerm);
    CHECK(world.Run(3000) == 0);
    answered += world.answered();
    without_term += World(seed, Before::kLeads).Run(3000);
  }
  CHECK(answered > 10'000);
  CHECK(without_term > 0);  // The same worlds, but answered if the member leads again: the law needs the term.
}

TEST_CASE("Ids: blocks below the limit in the log, and a new leader begins above") {
  IdPool pool;
  CHECK(pool.Take(1).code() == StatusCode::kNotLeader);
  pool.Begin(1000);
  CHECK(pool.Take(1).code() == StatusCode::kBusy);
  const uint64_t limit = pool.NextLimit().value();
  CHECK(!pool.NextLimit().has_value());
  pool.OnLimit(limit);
  uint64_t next = 1000;
  while (!pool.NextLimit()) {
    CHECK(pool.Take(3).value() == next);
    next += 3;
  }
  CHECK(next + 3 < limit);  // Asked for early.
  CHECK(pool.Take(IdPool::kBlock + 1).code() == StatusCode::kInvalidArgument);
  IdPool successor;
  successor.Begin(limit);
  successor.OnLimit(successor.NextLimit().value());
  CHECK(successor.Take(1).value() == limit);
}

// A figure, not a check; skipped unless asked for: build/release/orrery_pd_test -tc="Bench*" -ns
TEST_CASE("Bench: timestamps" * doctest::skip()) {
  for (const uint32_t count : {1U, 16U, 1000U}) {
    Leader leader(kNow);
    constexpr uint64_t kRequests = 20'000'000;
    const auto start = std::chrono::steady_clock::now();
    for (uint64_t i = 0; i < kRequests; ++i) {
      const uint64_t wall = kNow + i / 10'000;
      leader.Persist(wall);
      leader.Take(wall, count);
    }
    const std::chrono::duration<double> spent = std::chrono::steady_clock::now() - start;
    std::printf("batches of %4u: %8.1f million timestamps/s\n", count, 1e-6 * kRequests * count / spent.count());
  }
}
