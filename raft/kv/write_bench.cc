// What deciding and applying costs per write, without Raft, network and disk: orrery_kv_bench [writes]

#include <cstdio>
#include <cstdlib>
#include <ctime>

#include "raft/kv/data_machine.h"
#include "raft/kv/raw_value.h"
#include "raft/kv/region_writes.h"
#include "runtime/base/probe.h"
#include "runtime/fiber/test_loop.h"
#include "runtime/process.h"
#include "storage/testing/model_engine.h"

namespace {

using namespace orrery;

constexpr size_t kInFlight = 1000;
constexpr size_t kSessions = 100;

struct NoExit final : Process {
  void Exit(Status) override { std::abort(); }
};

/// Applies what was proposed, `kInFlight` commands at a time. Rows are thrown away: every comparison finds none.
class InstantLeadership final : public Leadership {
 public:
  explicit InstantLeadership(DataMachine& machine) : machine_(machine) {}

  const Region& region() const override { return region_; }
  Term term() const override { return Term(1); }
  RegionSnapshot Snapshot() override { return RegionSnapshot(region_, applied_, engine_.TakeSnapshot()); }
  void Propose(Bytes command, ProposeDone done) override {
    commands_.push_back(std::move(command));
    done_.push_back(std::move(done));
  }
  void Confirm(Deadline, Callback<void(Status)> done) override { done(Status::Ok()); }

  void Apply() {
    ++applied_;
    for (const Bytes& command : commands_) {
      const auto outcome = machine_.Apply({.index = applied_, .term = Term(1)}, command, batch_);
      if (!outcome.ok() || outcome.value().code != StatusCode::kOk) std::abort();
    }
    machine_.FinishBatch(applied_, batch_);
    written_ += batch_.size_bytes();
    batch_.Clear();
  }
  void Answer() {
    for (ProposeDone& done : done_) done(ApplyOutcome{.index = applied_});
    commands_.clear();
    done_.clear();
  }
  uint64_t written() const { return written_; }

 private:
  DataMachine& machine_;
  Region region_{.id = RegionId(2), .epoch = {}, .begin = {}, .end = {}, .members = {}};
  testing::ModelEngine engine_;
  LogIndex applied_;
  std::vector<Bytes> commands_;
  std::vector<ProposeDone> done_;
  WriteBatch batch_;
  uint64_t written_ = 0;
};

void Run(const char* name, size_t writes, uint64_t one_in, bool named) {
  NoProbes probes;
  NoExit process;
  TestLoop loop;
  TaskGroup reads(loop.domain, "reads", 1);
  KnownTime time;
  DataMachine machine(RegionId(2), probes);
  InstantLeadership leadership(machine);
  RegionWrites region(leadership, machine.memory(),
                      {.time = time, .reads = reads, .process = process, .probes = probes});
  Random random(1);
  size_t answered = 0;
  std::clock_t deciding = 0;
  std::clock_t applying = 0;
  for (size_t i = 0; i < writes;) {
    const std::clock_t begin = std::clock();
    for (size_t end = i + kInFlight; i < end; ++i) {
      WriteId id;
      const uint64_t number = 1 + i / kSessions;
      if (named)
        id = {.session = {.opened_ms = 1, .random = i % kSessions}, .number = number, .lowest_unanswered = number};
      Bytes key = "user" + std::to_string(random.NextU64());
      Bytes value = EncodeRawValue({.value = Bytes(100, 'v')});
      WriteDone done = [&answered](const Result<WriteOutcome>& result) { answered += result.ok() ? 1 : 0; };
      if (one_in != 0 && i % one_in == 0) {
        region.CompareAndSwap(id, {.row_key = std::move(key), .expected = {}, .desired = std::move(value)},
                              Deadline::Never(), std::move(done));
        continue;
      }
      std::vector<RowChange> rows;
      rows.push_back({.key = std::move(key), .value = std::move(value)});
      region.Write(id, std::move(rows), Deadline::Never(), std::move(done));
    }
    const std::clock_t decided = std::clock();
    leadership.Apply();
    const std::clock_t applied = std::clock();
    leadership.Answer();
    deciding += decided - begin + (std::clock() - applied);
    applying += applied - decided;
  }
  if (answered != writes) std::abort();
  const double nanos_per_tick = 1e9 / CLOCKS_PER_SEC / static_cast<double>(writes);
  std::printf("%-28s decide %5.0f ns   apply %5.0f ns   batch %3.0f bytes\n", name,
              static_cast<double>(deciding) * nanos_per_tick, static_cast<double>(applying) * nanos_per_tick,
              static_cast<double>(leadership.written()) / static_cast<double>(writes));
}

}  // namespace

int main(int argc, char** argv) {
  const size_t writes = (argc > 1 ? std::strtoull(argv[1], nullptr, 10) : 1'000'000) / kInFlight * kInFlight;
  std::printf("CPU time per write of 100 bytes, %zu in flight, %zu sessions\n", kInFlight, kSessions);
  Run("puts without a name", writes, 0, false);
  Run("puts", writes, 0, true);
  Run("one in 100 compares", writes, 100, true);
  Run("all compare", writes, 1, true);
}
