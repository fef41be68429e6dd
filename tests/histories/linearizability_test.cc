#include <doctest/doctest.h>

#include "raft/kv/raw_value.h"
#include "raft/kv/testing/fake_cluster.h"
#include "raft/region/region_keys.h"
#include "workloads/check/linear/linearizability.h"

// Clients write, compare, repeat themselves and give up, while terms are lost, commands refused, regions split and old
// leaders go on answering. Whatever they hear must have one order that explains it, and replicas must end up equal.

using namespace orrery;

namespace {

using check::Cas;
using check::Value;
using testing::FakeCluster;

constexpr uint64_t kMinute = 60 * 1000;
/// No client writes it: a swap that expects it is a read.
constexpr int64_t kNeverWritten = -1;

struct Operation {
  enum class Kind { kPut, kDelete, kPutTwo, kSwap, kRead } kind = Kind::kPut;
  uint32_t client = 0;
  WriteId id;
  char key = 'a';
  int64_t value = 0;
  std::optional<int64_t> expected;

  check::OpIndex recorded = check::kNoOp;
  int sent = 0;
  bool refused = false;  ///< The last request certainly had no effect.
  bool ended = false;
  bool final = false;  ///< No copy of it is under way or will ever be.

  bool compares() const { return kind == Kind::kSwap || kind == Kind::kRead; }
};

class Clients {
 public:
  static constexpr size_t kClients = 4;

  Clients(FakeCluster& cluster, Random random) : cluster_(cluster), random_(random) {}

  void Step() {
    if (random_.Chance(0.05)) PassTime();
    if (random_.Chance(0.2)) return SendLateCopy();
    const size_t client = random_.Below(kClients);
    if (running_[client] == nullptr) return Start(client, DrawKind());
    const std::shared_ptr<Operation> operation = running_[client];
    if (random_.Chance(0.1)) return GiveUp(*operation);
    if (operation->refused || (operation->id.named() && random_.Chance(0.3))) Send(operation);
  }

  /// Reads every key when nothing is under way any more.
  void ReadAll() {
    reacting_ = true;  // Only the reads are left.
    for (size_t client = 0; client < kClients; ++client) {
      if (running_[client] != nullptr) GiveUp(*running_[client]);
    }
    for (char key = 'a'; key < 'a' + kKeys; ++key) {
      Start(0, Operation::Kind::kRead, key);
      for (int attempts = 0; running_[0] != nullptr; ++attempts) {
        REQUIRE(attempts < 100);
        cluster_.Settle();
        if (running_[0] != nullptr) Send(running_[0]);
      }
    }
  }

  const check::History& history() const { return history_; }

 private:
  static constexpr char kKeys = 3;

  void PassTime() {
    now_ms_ += random_.Chance(0.1) ? random_.Below(12) * kMinute : random_.Below(kMinute);
    cluster_.time(random_.Below(FakeCluster::kStores)).Note(MakeTimestamp(now_ms_, 0));
  }

  Operation::Kind DrawKind() {
    const uint64_t draw = random_.Below(10);
    return draw < 3   ? Operation::Kind::kPut
           : draw < 4 ? Operation::Kind::kDelete
           : draw < 5 ? Operation::Kind::kPutTwo
           : draw < 8 ? Operation::Kind::kSwap
                      : Operation::Kind::kRead;
  }

  WriteId NextId(size_t client) {
    WriteSession& session = sessions_[client];
    if (numbers_[client] == 0 || session.opened_ms + 5 * kMinute < now_ms_) {
      session = {.opened_ms = now_ms_, .random = random_.NextU64()};
      numbers_[client] = 0;
    }
    const uint64_t number = ++numbers_[client];
    return {.session = session,
            .number = number,
            .lowest_unanswered = number - random_.Below(std::min(number, uint64_t{4}))};
  }

  void Start(size_t client, Operation::Kind kind, char key = 0) {
    auto operation = std::make_shared<Operation>();
    operation->kind = kind;
    operation->client = static_cast<uint32_t>(client);
    if (random_.Chance(0.7)) operation->id = NextId(client);
    operation->key = key != 0 ? key : static_cast<char>('a' + random_.Skewed(kKeys));
    operation->value = ++last_value_;
    if (kind == Operation::Kind::kRead) operation->expected = kNeverWritten;
    std::vector<int64_t>& values = values_[operation->key];
    // Mostly a value that was there not long ago, and so may still be on its way.
    if (kind == Operation::Kind::kSwap && !values.empty() && random_.Chance(0.9)) {
      operation->expected = values[values.size() - 1 - random_.Skewed(values.size())];
    }
    if (kind != Operation::Kind::kRead && kind != Operation::Kind::kDelete) values.push_back(operation->value);
    operation->recorded = history_.Invoke(processes_[client], Micros(*operation, std::nullopt));
    running_[client] = operation;
    all_.push_back(operation);
    Send(operation);
  }

  /// What the history says of it: as it was invoked, or with its answer.
  std::vector<check::MicroOp> Micros(const Operation& o, const std::optional<WriteOutcome>& outcome) {
    const auto number = [&](const std::optional<int64_t>& value) { return value ? history_.Int(*value) : check::kNil; };
    const Value key = history_.Int(o.key);
    switch (o.kind) {
      case Operation::Kind::kPut: return {check::Write(key, number(o.value))};
      case Operation::Kind::kDelete: return {check::Write(key, check::kNil)};
      case Operation::Kind::kPutTwo:
        return {check::Write(key, number(o.value)), check::Write(history_.Int(o.key + 1), number(o.value))};
      case Operation::Kind::kSwap:
      case Operation::Kind::kRead: break;
    }
    const bool swapped = !outcome || outcome->effect == WriteOutcome::Effect::kTookEffect;
    check::MicroOp found = check::Read(key);
    found.known = outcome && outcome->effect == WriteOutcome::Effect::kComparisonFailed;
    if (found.known && outcome->present) found.value = history_.Int(std::stoll(*outcome->present));
    return {found, Cas(key, number(o.expected), number(o.value), swapped)};
  }

  void Send(const std::shared_ptr<Operation>& operation) {
    const std::vector<RegionWrites*> leaders = cluster_.LeadersOf(Bytes(1, operation->key));
    if (leaders.empty()) return;
    // A client that repeats itself has often heard of a new leader.
    RegionWrites& target = *leaders[random_.Chance(0.6) ? 0 : random_.Below(leaders.size())];
    ++operation->sent;
    operation->refused = false;
    WriteDone done = [this, operation](Result<WriteOutcome> result) { OnAnswer(operation, result); };
    const Operation& o = *operation;
    const Bytes stored = EncodeRawValue({.value = std::to_string(o.value)});
    if (o.compares()) {
      const auto expected = o.expected ? std::optional(std::to_string(*o.expected)) : std::nullopt;
      return target.CompareAndSwap(o.id, {.row_key = Bytes(1, o.key), .expected = expected, .desired = stored},
                                   Deadline::Never(), std::move(done));
    }
    std::vector<RowChange> rows;
    rows.push_back({.key = Bytes(1, o.key), .value = stored});
    if (o.kind == Operation::Kind::kDelete) rows.back().value.reset();
    if (o.kind == Operation::Kind::kPutTwo)
      rows.push_back({.key = Bytes(1, static_cast<char>(o.key + 1)), .value = stored});
    target.Write(o.id, std::move(rows), Deadline::Never(), std::move(done));
  }

  /// The network delivers a request again, long after its client has heard the answer.
  void SendLateCopy() {
    if (all_.empty()) return;
    const std::shared_ptr<Operation>& operation = all_[all_.size() - 1 - random_.Skewed(all_.size())];
    if (operation->id.named() && !operation->final) Send(operation);
  }

  void OnAnswer(const std::shared_ptr<Operation>& operation, const Result<WriteOutcome>& result) {
    if (operation->ended || random_.Chance(0.1)) return;
    if (!result.ok()) {
      operation->refused = result.code() != StatusCode::kUnknownOutcome;
      return React();
    }
    operation->ended = true;
    history_.Complete(operation->recorded, check::Outcome::kOk, Micros(*operation, result.value()));
    running_[operation->client].reset();
    React();
  }

  /// Somebody goes on at once, within the answer to another one.
  void React() {
    const size_t client = random_.Below(kClients);
    if (reacting_ || running_[client] != nullptr || random_.Chance(0.5)) return;
    reacting_ = true;
    Start(client, DrawKind());
    reacting_ = false;
  }

  void GiveUp(Operation& operation) {
    const bool no_effect = operation.sent == 0 || (operation.sent == 1 && operation.refused);
    operation.ended = true;
    operation.final = no_effect;
    history_.Complete(operation.recorded, no_effect ? check::Outcome::kFail : check::Outcome::kUnknown);
    processes_[operation.client] += kClients;  // Of the old one, an operation may go on for ever.
    running_[operation.client].reset();
  }

  FakeCluster& cluster_;
  Random random_;
  bool reacting_ = false;
  check::History history_;
  uint64_t now_ms_ = 100 * kMinute;
  int64_t last_value_ = 0;
  std::map<char, std::vector<int64_t>> values_;  ///< That somebody wanted to write, by key.
  std::array<WriteSession, kClients> sessions_;
  std::array<uint64_t, kClients> numbers_{};
  std::array<uint32_t, kClients> processes_{0, 1, 2, 3};
  std::array<std::shared_ptr<Operation>, kClients> running_;
  std::vector<std::shared_ptr<Operation>> all_;
};

void CheckReplicasEqual(FakeCluster& cluster) {
  const auto rows_of = [&cluster](size_t store) {
    auto families = cluster.engine(store).families();
    // A machine's memory is stored in a row for each batch, so it is compared as it loads.
    for (const auto& [region, group] : cluster.groups()) {
      std::erase_if(families[static_cast<size_t>(ColumnFamily::kMeta)], [id = region](const auto& row) {
        return row.first.starts_with(MachineKey(id, "j")) || row.first == MachineKey(id, "t");
      });
    }
    return families;
  };
  for (size_t store = 1; store < FakeCluster::kStores; ++store) CHECK(rows_of(store) == rows_of(0));
  for (auto& [region, group] : cluster.groups()) {
    std::array<Bytes, FakeCluster::kStores> memories;
    for (size_t store = 0; store < FakeCluster::kStores; ++store) {
      group.peer(store)->machine().AppendReplicated(memories[store]);
      CHECK(memories[store] == memories[0]);
      NoProbes probes;
      DataMachine loaded(region, probes);
      REQUIRE(loaded.Load(cluster.engine(store)).ok());
      Bytes stored;
      loaded.AppendReplicated(stored);
      CHECK(stored == memories[0]);
    }
  }
}

/// Returns which rare paths were taken.
std::map<std::string, uint64_t> RunSeed(uint64_t seed) {
  FakeCluster cluster(seed);
  Random random(seed);
  cluster.cold = random.Chance(0.5) ? 0.5 : 0;
  Clients clients(cluster, random.Split("clients"));
  for (int step = 0; step < 600; ++step) {
    if (random.Chance(0.3)) clients.Step();
    cluster.Step(random);
  }
  cluster.Settle();
  clients.ReadAll();
  cluster.Settle();
  CheckReplicasEqual(cluster);
  const Result<check::CheckReport> report = check::CheckLinearizability(clients.history(), *check::RegisterModel());
  REQUIRE(report.ok());
  CHECK_MESSAGE(report.value().holds(), report.value().ToString());
  return cluster.probes.hits;
}

}  // namespace

TEST_CASE("Raw writes: linearizable whatever terms, refusals, splits and repeats do to them") {
  std::map<std::string, uint64_t> hits;
  for (uint64_t seed = 1; seed <= 2000; ++seed) {
    CAPTURE(seed);
    for (const auto& [name, count] : RunSeed(seed)) hits[name] += count;
  }
  for (const char* name : {"kv.write.repeat_in_flight", "kv.write.repeat_applied", "kv.write.waits_for_latch",
                           "kv.compare.uncertain", "kv.compare.in_flight", "kv.compare.from_disk"}) {
    CAPTURE(name);
    CHECK(hits[name] > 100);
  }
}
