#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>

#include "faults/decisions/subjects.h"
#include "raft/kv/data_machine.h"
#include "raft/region/split.h"
#include "runtime/base/probe.h"
#include "storage/testing/model_engine.h"

// Regions get commands of every kind, split, merge and restart. The check remembers what was promised for each key,
// whichever region holds it. Each kind of command is left out of some trials, so regions also meet without that state.

namespace orrery::faults::decisions {
namespace {

class DrawnRegions {
 public:
  explicit DrawnRegions(Trial& trial) : trial_(trial), random_(trial.random) {
    const Region whole{.id = RegionId(next_id_++), .epoch = {1, 1}, .begin = Row(0), .end = Row(kKeys)};
    parts_.push_back({whole, 0, kKeys, std::make_unique<DataMachine>(whole.id, probes_)});
    for (const Action action :
         {&DrawnRegions::Write, &DrawnRegions::Write, &DrawnRegions::MoveClock, &DrawnRegions::Collect,
          &DrawnRegions::Erase, &DrawnRegions::Restore, &DrawnRegions::DeleteKeyspace}) {
      if (random_.Chance(0.6)) actions_.push_back(action);
    }
  }

  void Step() {
    const size_t key = random_.Below(kKeys);
    Part& part = *std::ranges::find_if(parts_, [key](const Part& each) { return key < each.behind; });
    trial_.Note(fmt::format("key {}, in region {} with the keys {} to {}:", key, part.region.id.value(), part.first,
                            part.behind - 1));
    (this->*actions_[random_.Below(actions_.size())])(part, key);
    for (const Part& each : parts_) {
      for (size_t held = each.first; held < each.behind; ++held) CheckKey(*each.machine, held);
    }
  }

 private:
  /// Two keys make a keyspace, and three the range of a restore.
  static constexpr size_t kKeys = 9;
  static constexpr uint64_t kMinuteMs = 60'000;

  struct Part {
    Region region;
    size_t first = 0;
    size_t behind = 0;
    std::unique_ptr<DataMachine> machine;
  };
  using Action = void (DrawnRegions::*)(Part&, size_t);
  using WriteName = std::pair<uint64_t, uint64_t>;  ///< The minute in which its session was opened, and its number.
  /// What only grows, and passes to all keys of a merged region.
  enum Mark : uint8_t { kClockMs, kSafe, kRemoved, kMergedAt, kMarks };
  struct Key {
    std::array<uint64_t, kMarks> marks = {};
    std::set<WriteName> answered = {};
    uint64_t erased_at = 0;
    bool was_closed = false;
    bool was_opened = false;
    bool is_deleted = false;
  };

  static Keyspace KeyspaceOf(size_t key) { return Keyspace{static_cast<uint32_t>(1 + key / 2)}; }
  static Bytes Row(size_t key) { return RowKey(KeyMode::kTransactional, KeyspaceOf(key), std::to_string(key)); }
  std::span<Key> KeysOf(const Part& part) { return std::span(keys_).subspan(part.first, part.behind - part.first); }
  void Raise(const Part& part, Mark mark, uint64_t to) {
    for (Key& key : KeysOf(part)) key.marks[mark] = std::max(key.marks[mark], to);
  }
  void Store(const WriteBatch& batch) { ORRERY_ASSERT(engine_.Apply(batch).ok()); }
  StatusCode Apply(Part& part, const std::string& words, const Bytes& command) {
    trial_.Note("  " + words);
    WriteBatch batch;
    const StatusCode code = part.machine->Apply({.index = ++index_, .term = Term(1)}, command, batch).value().code;
    part.machine->FinishBatch(index_, batch);
    Store(batch);
    return code;
  }

  void Write(Part& part, size_t key) {
    const WriteName name{5 * random_.Below(3), 1 + random_.Below(4)};
    const uint64_t lowest = random_.Chance(0.2) ? 1 + random_.Below(name.second) : 1;
    const WriteId id{{.opened_ms = name.first * kMinuteMs}, name.second, lowest};
    const bool compares_in_vain = random_.Chance(0.2);
    const std::vector<RowChange> rows = {{.key = Row(key), .value = ToString(index_)}};
    const StatusCode code =
        Apply(part, fmt::format("write {} of the session of minute {}, awaiting {}", id.number, name.first, lowest),
              compares_in_vain ? EncodeFailedComparison(id) : EncodeWrite(id, rows));
    const bool is_written = engine_.Get(ColumnFamily::kData, Row(key)).value() == rows.front().value;
    ORRERY_ASSERT(is_written == (code == StatusCode::kOk && !compares_in_vain));
    if (keys_[key].marks[kClockMs] > (name.first + 10) * kMinuteMs) {
      ORRERY_ASSERT_THAT(code == StatusCode::kUnknownOutcome, "a session ends after ten minutes");
      trial_.Saw("session too old");
    } else if (name.second >= awaited_[name.first] &&
               (keys_[key].answered.contains(name) || !answered_.contains(name))) {
      ORRERY_ASSERT(code == (answered_.contains(name) ? StatusCode::kAlreadyExists : StatusCode::kOk));
      trial_.Saw(code == StatusCode::kOk ? "new write" : "repeated write");
    }
    if (code != StatusCode::kOk) return;
    ORRERY_ASSERT_THAT(keys_[key].answered.insert(name).second, "a write takes effect once");
    answered_.insert(name);
    awaited_[name.first] = std::max(awaited_[name.first], lowest);
  }

  void MoveClock(Part& part, size_t /*key*/) {
    uint64_t ms = 5 * random_.Below(4) * kMinuteMs;
    ms += random_.Below(2);
    Apply(part, fmt::format("clock {} ms", ms), EncodeClock(ms));
    Raise(part, kClockMs, ms);
  }

  void Collect(Part& part, size_t /*key*/) {
    const uint64_t safe = random_.Below(index_.value() + 2);
    const uint64_t removed = random_.Below(safe + 1);
    Apply(part, fmt::format("safe point {}, removed {}", safe, removed),
          EncodeGarbage({Timestamp(safe), Timestamp(removed)}));
    Raise(part, kSafe, safe);
    Raise(part, kRemoved, removed);
  }

  void Erase(Part& part, size_t key) {
    const size_t behind = key + 1 + random_.Below(part.behind - key);
    const uint64_t at = 1 + random_.Below(index_.value() + 5);
    Apply(part, fmt::format("erase up to key {} at {}", behind - 1, at),
          EncodeErasure({}, {{Row(key), Row(behind)}, Timestamp(at)}));
    for (size_t each = key; each < behind; ++each) keys_[each].erased_at = std::max(keys_[each].erased_at, at);
  }

  /// A restore closes its keys, or is aborted and opens them. A request to close them may come late.
  void Restore(Part& part, size_t key) {
    const size_t first = key / 3 * 3;
    Fence fence{.job = 1 + first, .ranges = {{Row(first), Row(first + 3)}}};
    const bool ends = random_.Chance(0.15);
    for (const FencePhase phase :
         ends ? std::vector{FencePhase::kAborted, FencePhase::kOpen} : std::vector{fence.phase}) {
      fence.phase = phase;
      Apply(part, fmt::format("keys {} to {} are {}", first, first + 2, FencePhaseName(phase)),
            EncodeFenceChange(fence));
    }
    for (size_t each = std::max(first, part.first); each < std::min(first + 3, part.behind); ++each) {
      (ends ? keys_[each].was_opened : keys_[each].was_closed) = true;
    }
  }

  void DeleteKeyspace(Part& part, size_t key) {
    Apply(part, "delete its keyspace", EncodeFenceChange(DeletionFence(KeyspaceOf(key))));
    for (size_t each = part.first; each < part.behind; ++each) keys_[each].is_deleted |= each / 2 == key / 2;
  }

  void Split(Part& part, size_t key) {
    RegionCommand command{.kind = RegionCommandKind::kSplit};
    command.version = part.region.epoch.version - (random_.Chance(0.1) ? 1 : 0);
    std::vector<size_t> borders = {part.first, key};
    if (random_.Chance(0.3)) borders.push_back(random_.Below(kKeys + 1));
    for (size_t i = 1; i < borders.size(); ++i)
      command.parts.push_back({.region = RegionId(next_id_++), .end = Row(borders[i])});
    borders.push_back(part.behind);
    trial_.Note(fmt::format("  split version {} with the borders {}", command.version, fmt::join(borders, " ")));
    const Result<SplitResult> split = SplitRegion(part.region, command);
    const bool ascends = std::ranges::adjacent_find(borders, std::greater_equal()) == borders.end();
    ORRERY_ASSERT(split.ok() == (ascends && command.version == part.region.epoch.version));
    trial_.Saw(split.ok() ? "split" : "split refused");
    if (!split.ok()) return;
    WriteBatch batch;
    std::vector<Part> made;
    for (size_t i = 0; i + 1 < borders.size(); ++i) {
      const bool is_child = i < command.parts.size();
      const Region& region = is_child ? split->children.at(i) : split->rest;
      ORRERY_ASSERT(region.id == (is_child ? command.parts[i].region : part.region.id));
      ORRERY_ASSERT(region.begin == Row(borders[i]) && region.end == Row(borders[i + 1]));
      ORRERY_ASSERT(region.epoch.version > command.version);
      if (!is_child) part.machine->Shrink(region.begin, region.end, batch);
      std::unique_ptr<StateMachine> machine = is_child ? part.machine->Split(region, batch) : std::move(part.machine);
      made.push_back({region, borders[i], borders[i + 1],
                      std::unique_ptr<DataMachine>(&dynamic_cast<DataMachine&>(*machine.release()))});
    }
    Store(batch);
    parts_.insert(parts_.erase(parts_.begin() + (&part - parts_.data())), std::move_iterator(made.begin()),
                  std::move_iterator(made.end()));
  }

  void Merge(Part& target, size_t /*key*/) {
    if (target.first == 0) return;
    const auto source = parts_.begin() + (&target - parts_.data()) - 1;
    trial_.Note("  absorb the region before it");
    target.region.epoch.version = std::max(target.region.epoch.version, source->region.epoch.version) + 1;
    target.region.begin = source->region.begin;
    WriteBatch batch;
    target.machine->Absorb(*source->machine, ++index_, target.region.epoch.version, batch);
    Store(batch);
    const std::array sides = {keys_[source->first].marks, keys_[target.first].marks};
    target.first = source->first;
    for (const Mark mark : {kClockMs, kSafe, kRemoved}) Raise(target, mark, std::max(sides[0][mark], sides[1][mark]));
    Raise(target, kMergedAt, target.region.epoch.version);
    parts_.erase(source);
    trial_.Saw("merge");
  }

  void Restart(Part& part, size_t /*key*/) {
    trial_.Note("  restart");
    Bytes before;
    part.machine->AppendReplicated(before);
    part.machine = std::make_unique<DataMachine>(part.region.id, probes_);
    ORRERY_ASSERT(part.machine->Load(engine_).ok());
    Bytes after;
    part.machine->AppendReplicated(after);
    ORRERY_ASSERT_THAT(before == after, "a restart changes nothing");
  }

  void CheckKey(const DataMachine& machine, size_t number) {
    const Key& key = keys_[number];
    const auto which = [number] { return fmt::format("the state of key {} is not what was promised", number); };
    const std::array marks = {machine.memory().clock_ms(), machine.garbage().safe.value(),
                              machine.garbage().removed.value(), machine.merged_at_version()};
    ORRERY_ASSERT_THAT(marks == key.marks, which());
    if (key.erased_at > key.marks[kSafe]) {
      ORRERY_ASSERT_THAT(machine.erased().FirstAfter({rows_[number], rows_[number + 1]}, Timestamp(key.erased_at - 1)),
                         which());
      trial_.Saw("erased");
    }
    // What a neighbour in the same restore or keyspace was told may reach this key by a merge.
    const auto any = [this, number](size_t width, bool Key::*flag) {
      const size_t first = number / width * width;
      return std::ranges::any_of(std::span(keys_).subspan(first, std::min(width, kKeys - first)), flag);
    };
    const bool is_open = !machine.fences() || machine.fences()->CheckOpen(rows_[number]).ok();
    if (key.was_opened || !any(3, &Key::was_closed)) ORRERY_ASSERT_THAT(is_open, which());
    if (key.was_closed && !any(3, &Key::was_opened)) ORRERY_ASSERT_THAT(!is_open, which());
    if (key.was_closed) trial_.Saw(is_open ? "opened" : "closed");
    const bool is_deleted = machine.fences() && !machine.fences()->CheckKeyspace(rows_[number]).ok();
    ORRERY_ASSERT_THAT(is_deleted ? any(2, &Key::is_deleted) : !key.is_deleted, which());
  }

  Trial& trial_;
  Random& random_;
  std::vector<Action> actions_ = {&DrawnRegions::Split, &DrawnRegions::Split, &DrawnRegions::Merge,
                                  &DrawnRegions::Restart};
  const std::array<Bytes, kKeys + 1> rows_ = {Row(0), Row(1), Row(2), Row(3), Row(4),
                                              Row(5), Row(6), Row(7), Row(8), Row(9)};
  // The model.
  std::array<Key, kKeys> keys_;
  std::set<WriteName> answered_;          ///< By any region.
  std::map<uint64_t, uint64_t> awaited_;  ///< By session: no region may forget the numbers from this one on.
  // The regions.
  NoProbes probes_;
  testing::ModelEngine engine_;
  std::vector<Part> parts_;  ///< In order of key.
  uint64_t next_id_ = 10;
  LogIndex index_;
};

void TryRegionState(Trial& trial) {
  DrawnRegions regions(trial);
  for (int step = 0; step < 50; ++step) regions.Step();
}

}  // namespace

Subject RegionStateSubject() {
  return {.name = "region-state",
          .law = "what a region has promised for a key holds through splits, merges and restarts",
          .run = TryRegionState,
          .states = 10,
          .cases = {"new write", "repeated write", "session too old", "split", "split refused", "merge", "erased",
                    "closed", "opened"}};
}

}  // namespace orrery::faults::decisions
