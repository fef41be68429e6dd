#include <doctest/doctest.h>

#include <functional>
#include <map>
#include <set>
#include <sstream>

#include "embedded/buffered_transaction.h"
#include "embedded/core.h"
#include "embedded/families.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/node.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "sim/world.h"
#include "storage/testing/sim_harness.h"
#include "workloads/check/isolation/isolation.h"

// An embedded database in the simulated world: clients in its process append to lists in transactions, while the
// process is killed, the power goes and the disk fails. What they saw must be an order of all transactions, nothing
// that was acknowledged may be missing, and a moment that was seen once must look the same whenever it is asked for
// again.
namespace orrery::embedded {
namespace {

constexpr uint64_t kKeys = 6;
constexpr int kClients = 5;

/// What clients did and saw, over all lives of the process.
struct Story {
  /// What stood at a key at a timestamp.
  struct Sight {
    Timestamp at;
    Bytes key;
    std::optional<Bytes> value;
  };

  check::History history;
  uint32_t processes = 0;
  int64_t appended = 0;
  std::vector<Sight> sights;
  uint64_t committed = 0;
  uint64_t conflicts = 0;
  uint64_t seen_again = 0;
  std::string broken;
};

std::vector<int64_t> ListOf(const std::optional<Bytes>& value) {
  std::vector<int64_t> list;
  std::istringstream words(value.value_or(""));
  for (int64_t element = 0; words >> element;) list.push_back(element);
  return list;
}

class ListNode final : public Node {
 public:
  /// `relies`: transactions rely on what they read, and are serializable. Else they are isolated by snapshots.
  ListNode(Runtime& runtime, Story& story, const CoreOptions& options, bool relies)
      : runtime_(runtime), story_(story), relies_(relies) {
    main_ = runtime_.domain.Spawn("main", [this, options] {
      Result<std::unique_ptr<Core>> opened = Core::Open(runtime_, options);
      if (!opened.ok()) return runtime_.process.Exit(opened.status());
      core_ = std::move(opened).value();
      for (int client = 0; client < kClients; ++client) {
        clients_.push_back(runtime_.domain.Spawn({"client", static_cast<uint64_t>(client)}, [this, client] {
          Work(runtime_.random.Split("client").Split(static_cast<uint64_t>(client)));
        }));
      }
    });
  }
  void RequestStop() override { runtime_.process.Exit(Status::Ok()); }

 private:
  void Work(Random random) {
    const uint32_t process = story_.processes++;
    while (Append(process, random).ok() && LookAgain(random).ok()) {
      runtime_.scheduler.SleepFor(microseconds(random.Below(500)));
    }
  }

  /// Reads some lists, appends to some of them. An error: the database cannot go on.
  Status Append(uint32_t process, Random& random) {
    std::map<uint64_t, bool> keys;  // Whether it appends.
    const uint64_t count = 1 + random.Below(3);
    while (keys.size() < count) {
      const uint64_t key = random.Below(kKeys);
      keys[key] = random.Chance(0.5);
    }
    std::vector<check::MicroOp> asked;
    std::vector<int64_t> elements;
    for (const auto& [key, appends] : keys) {
      const check::Value name = story_.history.Int(static_cast<int64_t>(key));
      asked.push_back({.kind = check::MicroKind::kReadList, .key = name});
      if (!appends) continue;
      elements.push_back(++story_.appended);
      asked.push_back(check::Append(name, story_.history.Int(elements.back())));
    }
    const check::OpIndex operation = story_.history.Invoke(process, asked);
    BufferedTransaction transaction(core_->Now());
    EngineReader& reader = *transaction.moment().state->snapshot;
    std::vector<check::MicroOp> answers;
    size_t next = 0;
    for (const auto& [key, appends] : keys) {
      const Bytes name = FamilyPrefix(key % 2 == 0 ? "" : "odd") + "list" + std::to_string(key / 2);
      ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> value, transaction.Get(reader, name));
      if (relies_) ORRERY_RETURN_IF_ERROR(transaction.RelyOn(name));
      if (random.Chance(0.1)) story_.sights.push_back({transaction.moment().at, name, value});
      std::vector<check::Value> list;
      for (const int64_t element : ListOf(value)) list.push_back(story_.history.Int(element));
      const check::Value number = story_.history.Int(static_cast<int64_t>(key));
      answers.push_back(story_.history.ListRead(number, list));
      if (!appends) continue;
      const int64_t element = elements[next++];
      answers.push_back(check::Append(number, story_.history.Int(element)));
      ORRERY_RETURN_IF_ERROR(transaction.Put(name, value.value_or("") + " " + std::to_string(element), 0));
    }
    const Status status = transaction.writes() ? core_->Commit(transaction.Take()).status() : Status::Ok();
    if (status.ok()) {
      ++story_.committed;
      story_.history.Complete(operation, check::Outcome::kOk, answers);
      return status;
    }
    if (status.code() != StatusCode::kConflict) return status;  // Nobody will hear of it: it stays open.
    ++story_.conflicts;
    story_.history.Complete(operation, check::Outcome::kFail);
    return Status::Ok();
  }

  Status LookAgain(Random& random) {
    if (story_.sights.empty()) return Status::Ok();
    const Story::Sight sight = story_.sights[random.Below(story_.sights.size())];
    const Result<Moment> moment = AsOf(core_->Now(), sight.at);
    if (!moment.ok()) return Status::Ok();  // Not kept as long.
    ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> value, ReadValue(*moment->state->snapshot, *moment, sight.key));
    if (value != sight.value) {
      story_.broken = sight.key + " at " + ToString(sight.at) + " was " + sight.value.value_or("absent") + ", is " +
                      value.value_or("absent");
    }
    ++story_.seen_again;
    return Status::Ok();
  }

  Runtime& runtime_;
  Story& story_;
  const bool relies_;
  std::unique_ptr<Core> core_;
  std::vector<Task> clients_;
  Task main_;
};

/// Engine buffers that are larger than what a story writes: RocksDB 7.8 aborts where the disk fails while it puts those
/// of two families aside at once, see docs/reference/known-issues.md. Everything else is small, so that blocks are cold
/// and logs end.
EngineOptions CalmEngineOptions(Random random) {
  EngineOptions options = testing::SmallEngineOptions(random);
  options.write_buffer_bytes = uint64_t{4} << 20;
  options.wal_bytes_max = options.write_buffer_bytes;
  return options;
}

/// Some way to hurt the process or its disk, then its next life.
void Hurt(sim::World& world, NodeId node, Random& random) {
  const sim::CrashKind kind = random.Chance(0.3) ? sim::CrashKind::kProcessKill : sim::CrashKind::kPowerLoss;
  const uint64_t way = random.Below(5);
  if (way == 0) world.CrashAtDiskMutation(node, 1 + random.Below(60), kind);
  if (way == 1 || way == 2) world.LosePowerInSync(node, sim::PathClass::kWal, 1 + random.Below(10));
  if (way == 3) world.DiskOf(node).SetFault(sim::DiskFault::kSyncError, sim::PathClass::kWal, {.probability = 0.2});
  if (way < 4) world.RunUntil([&] { return !world.IsUp(node); }, milliseconds(100));
  if (world.IsUp(node)) world.Crash(node, kind);
  world.ForgetCrashInDisk(node);
  world.DiskOf(node).ClearFaults();
  world.Boot(node);
}

void RunStory(uint64_t seed, bool relies, Story& story) {
  sim::World world({.choices = {.seed = seed}});
  const NodeId node(1);
  Random random(seed);
  CoreOptions options{.engine = CalmEngineOptions(random.Split("engine"))};
  options.retention = random.Chance(0.3) ? Duration::zero() : milliseconds(200);
  options.collect_pause = milliseconds(20);
  world.AddNode(node, [&](Runtime& runtime) { return std::make_unique<ListNode>(runtime, story, options, relies); });
  world.Boot(node);
  for (int life = 0; life < 20; ++life) {
    world.RunFor(milliseconds(random.Between(10, 50)));
    Hurt(world, node, random);
  }
  world.RunFor(milliseconds(200));
  CHECK(world.IsUp(node));
  world.Crash(node, sim::CrashKind::kProcessKill);
}

void CheckStories(bool relies, check::IsolationLevel level) {
  uint64_t committed = 0;
  uint64_t conflicts = 0;
  uint64_t seen_again = 0;
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    Story story;
    RunStory(seed, relies, story);
    CHECK(story.broken == "");
    const auto report = check::CheckIsolation(story.history, check::TxnModel::kListAppend, {.level = level});
    REQUIRE(report.ok());
    CHECK_MESSAGE(report->holds(), report->ToString());
    committed += story.committed;
    conflicts += story.conflicts;
    seen_again += story.seen_again;
  }
  CHECK(committed > 1000);
  CHECK(conflicts > 10);
  CHECK(seen_again > 100);
}

TEST_CASE("Embedded: transactions that rely on what they read are strictly serializable, through crashes") {
  CheckStories(true, check::IsolationLevel::kStrictSerializable);
}

TEST_CASE("Embedded: other transactions are isolated by snapshots, through crashes") {
  CheckStories(false, check::IsolationLevel::kStrongSnapshotIsolation);
}

/// Puts numbered keys until it may not, and after the next boot checks that all are there.
class FillingNode final : public Node {
 public:
  struct Story {
    uint64_t acknowledged = 0;
    uint64_t missing = 0;
    std::vector<Status> errors;  ///< Of the write that failed, and of the next one.
  };

  FillingNode(Runtime& runtime, Story& story) : runtime_(runtime), story_(story) {
    main_ = runtime_.domain.Spawn("main", [this] {
      Result<std::unique_ptr<Core>> opened = Core::Open(runtime_, CoreOptions());
      if (!opened.ok()) return runtime_.process.Exit(opened.status());
      core_ = std::move(opened).value();
      const Moment now = core_->Now();
      for (uint64_t i = 0; i < story_.acknowledged; ++i) {
        const Result<std::optional<Bytes>> value = ReadValue(*now.state->snapshot, now, "key" + std::to_string(i));
        if (!value.ok() || !value->has_value()) ++story_.missing;
      }
      while (story_.errors.size() < 2) {
        const Status status = Put("key" + std::to_string(story_.acknowledged));
        status.ok() ? static_cast<void>(++story_.acknowledged) : story_.errors.push_back(status);
      }
    });
  }
  void RequestStop() override { runtime_.process.Exit(Status::Ok()); }

 private:
  Status Put(const Bytes& key) {
    BufferedTransaction transaction(core_->Now());
    ORRERY_RETURN_IF_ERROR(transaction.Put(key, Bytes(1000, 'v'), 0));
    return core_->Commit(transaction.Take()).status();
  }

  Runtime& runtime_;
  Story& story_;
  std::unique_ptr<Core> core_;
  Task main_;
};

TEST_CASE("Embedded: a full disk is told as what it is, and takes nothing back") {
  sim::World world({.choices = {.seed = 1}});
  const NodeId node(1);
  FillingNode::Story story;
  world.AddNode(node, [&](Runtime& runtime) { return std::make_unique<FillingNode>(runtime, story); });
  world.Boot(node);
  world.RunFor(milliseconds(200));
  CHECK(story.acknowledged > 10);
  world.DiskOf(node).SetFault(sim::DiskFault::kNoSpace, sim::PathClass::kWal, {.probability = 1});
  world.RunUntil([&] { return !world.IsUp(node); }, seconds(10));
  REQUIRE(story.errors.size() == 2);
  CHECK(story.errors[0].code() == StatusCode::kUnknownOutcome);
  CHECK(story.errors[0].message().find("NO_SPACE") != std::string_view::npos);
  CHECK(story.errors[1].code() == StatusCode::kNoSpace);
  REQUIRE(!world.exits().empty());
  CHECK(world.exits().back().reason.code() == StatusCode::kNoSpace);
  world.DiskOf(node).ClearFaults();
  world.Boot(node);
  world.RunFor(milliseconds(200));
  CHECK(world.IsUp(node));
  CHECK(story.missing == 0);
}

/// Runs a story on an open database.
class StoryNode final : public Node {
 public:
  StoryNode(Runtime& runtime, const CoreOptions& options, std::function<void(Core&)> story) : runtime_(runtime) {
    main_ = runtime_.domain.Spawn("main", [this, options, story = std::move(story)] {
      Result<std::unique_ptr<Core>> opened = Core::Open(runtime_, options);
      if (!opened.ok()) return runtime_.process.Exit(opened.status());
      core_ = std::move(opened).value();
      story(*core_);
    });
  }
  void RequestStop() override { runtime_.process.Exit(Status::Ok()); }

 private:
  Runtime& runtime_;
  std::unique_ptr<Core> core_;
  Task main_;
};

size_t CountRows(Core& core, ColumnFamily family, const Bytes& begin = "") {
  const Moment now = core.Now();
  const std::unique_ptr<EngineIterator> rows = now.state->snapshot->NewIterator({family, begin, ""});
  size_t count = 0;
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) ++count;
  return count;
}

/// Values at chosen versions, in a named family. A deletion is nullopt.
using Versions = std::map<Bytes, std::map<uint64_t, std::optional<Bytes>>>;
using Pairs = std::vector<std::pair<Bytes, Bytes>>;

struct VersionStory {
  static constexpr uint64_t kVersions = 8;

  Versions acknowledged;
  Versions asked;  ///< With the commit that is on its way.
  uint64_t commits = 0;
  uint64_t compactions = 0;
  uint64_t cut_compactions = 0;
};

Pairs VisibleAt(const Versions& versions, uint64_t at) {
  Pairs pairs;
  for (const auto& [key, values] : versions) {
    const auto later = values.upper_bound(at);
    if (later != values.begin() && std::prev(later)->second) pairs.emplace_back(key, *std::prev(later)->second);
  }
  return pairs;
}

/// Whether walks at every version show `versions`. They go forward and backward in turn.
Result<bool> Shows(Core& core, const Versions& versions) {
  const Moment now = core.Now();
  for (uint64_t at = 0; at < VersionStory::kVersions; ++at) {
    VersionedWalk walk(WalkRows(*now.state->snapshot, now, VersionedBounds("family", {})), "family", at);
    const bool forward = at % 2 == 0;
    Pairs pairs;
    for (forward ? walk.SeekToFirst() : walk.SeekToLast(); walk.Valid(); forward ? walk.Next() : walk.Prev()) {
      pairs.emplace(forward ? pairs.end() : pairs.begin(), walk.key(), walk.value());
    }
    ORRERY_RETURN_IF_ERROR(walk.status());
    if (pairs != VisibleAt(versions, at)) return false;
  }
  return true;
}

Status WriteVersions(Core& core, VersionStory& story, Random& random) {
  BufferedTransaction transaction(core.Now());
  for (int i = 0; i < 3; ++i) {
    const size_t key_bytes = 1 + random.Below(3);
    const Bytes key(key_bytes, random.Chance(0.5) ? '\0' : 'k');
    const uint64_t version = random.Below(VersionStory::kVersions);
    std::optional<Bytes> value;
    if (random.Chance(0.7)) value = std::to_string(random.NextU64());
    if (value && random.Chance(0.2)) value->append(5000, 'v');
    ORRERY_RETURN_IF_ERROR(transaction.Put(VersionedKey("family", key, version), VersionedValue(value), 0));
    story.asked[key][version] = value;
  }
  ORRERY_RETURN_IF_ERROR(core.Commit(transaction.Take()).status());
  story.acknowledged = story.asked;
  ++story.commits;
  return Status::Ok();
}

Status KeepWritingVersions(Core& core, VersionStory& story) {
  ORRERY_RETURN_IF_ERROR(core.RaiseFormat());
  ORRERY_ASSIGN_OR_RETURN(const bool has_committed, Shows(core, story.asked));
  has_committed ? story.acknowledged = story.asked : story.asked = story.acknowledged;
  for (Random random = core.runtime().random.Split("versions");;) {
    ORRERY_ASSIGN_OR_RETURN(const bool is_right, Shows(core, story.acknowledged));
    CHECK(is_right);
    ORRERY_RETURN_IF_ERROR(WriteVersions(core, story, random));
    if (!random.Chance(0.1)) continue;
    ++story.cut_compactions;
    ORRERY_RETURN_IF_ERROR(core.Compact());
    --story.cut_compactions;
    ++story.compactions;
  }
}

TEST_CASE("Embedded: values at chosen versions commit together, and survive crashes during compactions") {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    sim::World world({.choices = {.seed = seed}});
    const NodeId node(1);
    Random random(seed);
    VersionStory story;
    const CoreOptions options{.engine = CalmEngineOptions(random.Split("engine"))};
    const auto write = [&](Core& core) { core.runtime().process.Exit(KeepWritingVersions(core, story)); };
    world.AddNode(node, [&](Runtime& runtime) { return std::make_unique<StoryNode>(runtime, options, write); });
    world.Boot(node);
    for (int crash = 0; crash < 50; ++crash) {
      world.RunFor(milliseconds(random.Between(10, 200)));
      Hurt(world, node, random);
    }
    // Compactions are short, so few crashes at random moments meet one.
    for (int crash = 0; crash < 10; ++crash) {
      const auto cut = story.cut_compactions;
      world.RunUntil([&] { return story.cut_compactions > cut; }, seconds(10));
      world.RunFor(microseconds(random.Below(2000)));
      Hurt(world, node, random);
    }
    const uint64_t commits = story.commits;
    world.RunUntil([&] { return story.commits > commits; }, seconds(10));
    world.Crash(node, sim::CrashKind::kProcessKill);
    CHECK(story.commits > commits);
    CHECK(story.compactions > 5);
    CHECK(story.cut_compactions > 1);
  }
}

TEST_CASE("Embedded: what has expired, and versions that are not kept any more, leave the disk") {
  sim::World world({.choices = {.seed = 1}});
  const NodeId node(1);
  size_t versions_before = 0;
  size_t left = SIZE_MAX;
  CoreOptions options;
  options.retention = seconds(1);
  options.collect_pause = milliseconds(100);
  const auto story = [&](Core& core) {
    for (int i = 0; i < 50; ++i) {
      BufferedTransaction transaction(core.Now());
      const uint64_t expires_ms = PhysicalMs(transaction.moment().at) + 500;
      if (!transaction.Put("stays", std::to_string(i), 0).ok()) return;
      if (!transaction.Put("expires" + std::to_string(i % 7), "", expires_ms).ok()) return;
      if (!core.Commit(transaction.Take()).ok()) return;
    }
    versions_before = CountRows(core, ColumnFamily::kWrite);
    core.runtime().scheduler.SleepFor(seconds(3));
    // Nothing but the key that stays, in no family, and no mark of any other.
    left = CountRows(core, ColumnFamily::kData) + CountRows(core, ColumnFamily::kWrite) +
           CountRows(core, ColumnFamily::kMeta, "u/expiry/") - 2;
  };
  world.AddNode(node, [&](Runtime& runtime) { return std::make_unique<StoryNode>(runtime, options, story); });
  world.Boot(node);
  world.RunUntil([&] { return left != SIZE_MAX; }, seconds(30));
  CHECK(versions_before == 49 + 43);
  CHECK(left == 1);
}

/// Puts a key that expires at once, soon puts it for good, and looks for it. Whether it was there.
Result<bool> Renew(Core& core, const Bytes& key, Random& random) {
  for (const bool expires : {true, false}) {
    BufferedTransaction transaction(core.Now());
    ORRERY_RETURN_IF_ERROR(transaction.Put(key, "", expires ? PhysicalMs(transaction.moment().at) + 1 : 0));
    ORRERY_RETURN_IF_ERROR(core.Commit(transaction.Take()).status());
    core.runtime().scheduler.SleepFor(microseconds(random.Below(10'000)));
  }
  const Moment now = core.Now();
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> value, ReadValue(*now.state->snapshot, now, key));
  return value.has_value();
}

void CheckRenewals(Duration retention) {
  sim::World world({.choices = {.seed = 1}});
  const NodeId node(1);
  CoreOptions options;
  options.retention = retention;
  options.collect_pause = milliseconds(5);
  int found = 0;
  int lost = 0;
  const auto story = [&](Core& core) {
    for (Random random(1);;) {
      const Result<bool> there = Renew(core, "session", random);
      if (there.code() == StatusCode::kConflict) continue;  // The collector came first.
      if (!there.ok()) return;
      ++(*there ? found : lost);
    }
  };
  world.AddNode(node, [&](Runtime& runtime) { return std::make_unique<StoryNode>(runtime, options, story); });
  world.Boot(node);
  world.RunFor(seconds(5));
  CHECK(found > 100);
  CHECK(lost == 0);
}

TEST_CASE("Embedded: a key that is written anew while the collector removes it stays") {
  CheckRenewals(Duration::zero());
  CheckRenewals(milliseconds(200));
}

TEST_CASE("Embedded: a large transaction yields, keeps to its bounds, and does not conflict over other keys") {
  constexpr int kRows = 20000;
  sim::World world({.choices = {.seed = 1}});
  const NodeId node(1);
  bool finished = false;
  const auto story = [&](Core& core) {
    BufferedTransaction large(core.Now());
    BufferedTransaction other(core.Now());
    for (int i = 0; i < kRows; ++i) CHECK(large.Put("large" + std::to_string(i), "v", 0).ok());
    for (int i = 0; i < 500; ++i) CHECK(other.Put("other" + std::to_string(i), "v", 0).ok());
    CHECK(core.Commit(other.Take()).ok());
    for (const Bounds& bounds : {Bounds{"large3", "large4"}, Bounds{"large4", "large3"}}) {
      const auto rows = large.Walk(*large.moment().state->snapshot, bounds);
      rows->Seek("large5");
      CHECK_FALSE(rows->Valid());
      rows->SeekForPrev("large2");
      CHECK_FALSE(rows->Valid());
    }
    bool others_ran = false;
    const Task bystander = core.runtime().domain.Spawn("bystander", [&] { others_ran = true; });
    Write write = large.Take();
    CHECK(others_ran);
    CHECK(core.Commit(std::move(write)).status().ToString() == "OK");
    finished = true;
  };
  world.AddNode(node, [&](Runtime& runtime) { return std::make_unique<StoryNode>(runtime, CoreOptions(), story); });
  world.Boot(node);
  world.RunFor(seconds(30));
  CHECK(finished);
}

TEST_CASE("Embedded: a key that came and went conflicts, also when another key has taken its hash slot") {
  RecentCommits slots;
  slots.Note("key", Timestamp(1));
  int number = 0;
  while (slots.ChangedSince(std::to_string(number), Timestamp()) != RecentCommits::Answer::kMaybe) ++number;
  sim::World world({.choices = {.seed = 1}});
  StatusCode outcome = StatusCode::kOk;
  const auto story = [&](Core& core) {
    BufferedTransaction slow(core.Now());
    CHECK(slow.Put("key", "slow", 0).ok());
    for (int step = 0; step < 3; ++step) {
      BufferedTransaction other(core.Now());
      CHECK((step == 1 ? other.Erase("key") : other.Put(step == 0 ? "key" : std::to_string(number), "v", 0)).ok());
      CHECK(core.Commit(other.Take()).ok());
    }
    outcome = core.Commit(slow.Take()).code();
  };
  world.AddNode(NodeId(1),
                [&](Runtime& runtime) { return std::make_unique<StoryNode>(runtime, CoreOptions(), story); });
  world.Boot(NodeId(1));
  world.RunFor(seconds(30));
  CHECK(outcome == StatusCode::kConflict);
}

TEST_CASE("Embedded: time goes on after the clock was ahead and is set right, also through restarts") {
  sim::World world({.choices = {.seed = 1}});
  const NodeId node(1);
  CoreOptions options;
  options.collect_pause = milliseconds(100);
  bool puts = false;
  bool there = false;
  Timestamp latest;
  const auto story = [&](Core& core) {
    for (;; core.runtime().scheduler.SleepFor(milliseconds(100))) {
      const Moment now = core.Now();
      CHECK(now.at >= latest);
      latest = now.at;
      const Result<std::optional<Bytes>> value = ReadValue(*now.state->snapshot, now, "session");
      there = value.ok() && value->has_value();
      if (!std::exchange(puts, false)) continue;
      BufferedTransaction transaction(now);
      CHECK(transaction.Put("session", "", PhysicalMs(now.at) + 10'000).ok());
      CHECK(core.Commit(transaction.Take()).ok());
    }
  };
  world.AddNode(node, [&](Runtime& runtime) { return std::make_unique<StoryNode>(runtime, options, story); });
  world.Boot(node);
  world.RunFor(seconds(1));
  world.StepWallClock(node, seconds(3600));
  puts = true;
  world.RunFor(seconds(1));
  CHECK(there);
  world.StepWallClock(node, -seconds(3600));
  world.RunFor(seconds(5));
  CHECK(there);
  world.RunFor(seconds(6));
  CHECK(!there);
  // Nobody writes in these lives, and each is shorter than the key's.
  puts = true;
  for (int life = 0; life < 6; ++life) {
    world.RunFor(seconds(2));
    CHECK((there || life > 0));
    world.Crash(node, sim::CrashKind::kPowerLoss);
    world.Boot(node);
  }
  world.RunFor(seconds(1));
  CHECK(!there);
}

}  // namespace
}  // namespace orrery::embedded
