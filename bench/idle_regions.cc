// What regions cost in which nothing happens: real stores, each a process with the real disk and network, that hold the
// same so many regions. First they are founded by splits; then all stores are started anew and measured.
//
//   idle_regions [--regions 10000] [--stores 1] [--directory DIR] [--port 17700] [--seconds 20]
//
// One line of JSON for each store.

#include <fmt/core.h>
#include <malloc.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <optional>

#include "raft/kv/data_machine.h"
#include "raft/kv/raw_store.h"
#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/real/real_process.h"
#include "storage/rocks/rocks_engine.h"

namespace orrery::bench {
namespace {

struct Arguments {
  uint64_t regions = 10'000;
  uint64_t stores = 1;
  std::string directory = "idle-regions";
  uint32_t port = 17'700;
  int64_t seconds = 20;
};

constexpr RegionId kFirst{1000};  ///< Gives all others their keys.
constexpr size_t kPartsPerSplit = 500;

size_t HeapBytes() {
  const struct mallinfo2 info = mallinfo2();
  return info.uordblks + info.hblkhd;
}

double CpuSeconds() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
  };
  return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

StoreLife LifeOf(uint64_t store) {
  return {StoreId(store), Incarnation(store)};
}

/// Store `self` of so many, without doors for clients.
class IdleStore {
 public:
  IdleStore(Runtime& runtime, uint64_t self, const Arguments& arguments)
      : runtime_(runtime), self_(self), arguments_(arguments), begun_(runtime.clock.FreshNow()) {}

  Status Open() {
    ORRERY_ASSIGN_OR_RETURN(engine_, OpenRocksEngine(runtime_, EngineOptions()));
    committer_.emplace(runtime_, *engine_, CommitterOptions(), nullptr);
    heap_before_ = HeapBytes();
    ORRERY_ASSIGN_OR_RETURN(logs_, LogStore::Open(runtime_, *engine_, LogStoreOptions()));
    raw_reads_.emplace(runtime_.domain, "comparisons", 256);
    raw_.emplace(
        RegionWrites::Parts{
            .time = time_, .reads = *raw_reads_, .process = runtime_.process, .probes = runtime_.probes},
        [this](RegionId region) -> const WriteMemory& {
          return store_->Find(region)->machine_as<DataMachine>().memory();
        });
    store_.emplace(StoreParts{
        .runtime = runtime_,
        .engine = *engine_,
        .committer = *committer_,
        .logs = *logs_,
        .options = options_,
        .cluster = ClusterId(1),
        .self = LifeOf(self_),
        .make_machine = [this](RegionId region) { return std::make_unique<DataMachine>(region, runtime_.probes); },
        .leaderships = &*raw_,
        .observer = nullptr});
    ORRERY_RETURN_IF_ERROR(store_->Load());
    store_->Start();
    loaded_ = Elapsed();
    return Status::Ok();
  }

  /// Until this store holds all regions and none of them has anything left to do.
  Status Found() {
    Region first{.id = kFirst, .epoch = {.version = 1, .conf_version = 1}, .begin = {}, .end = {}, .members = {}};
    for (uint64_t store = 1; store <= arguments_.stores; ++store) {
      first.members.push_back({.peer = PeerId(store), .life = LifeOf(store)});
    }
    ORRERY_RETURN_IF_ERROR(store_->Found(first));
    while (store_->peers().size() < arguments_.regions || !AllSleep()) {
      SplitOff();
      runtime_.scheduler.SleepFor(milliseconds(100));
    }
    return engine_->Flush();
  }

  void Measure() {
    Await([this] {
      return Count([](const Peer& peer) { return peer.raft().leader().valid(); }) == store_->peers().size();
    });
    const double led = Elapsed();
    const double cpu_led = CpuSeconds();
    Await([this] { return AllSleep(); });
    const double asleep = Elapsed();
    const double cpu = CpuSeconds();
    const uint64_t turns = store_->turns();
    runtime_.scheduler.SleepFor(seconds(arguments_.seconds));
    const double share = (CpuSeconds() - cpu) / static_cast<double>(arguments_.seconds);
    const double regions = static_cast<double>(store_->peers().size());
    fmt::print(
        "{{\"store\": {}, \"stores\": {}, \"regions\": {}, \"leads\": {}, \"seconds_to_loaded\": {:.2f}, "
        "\"seconds_to_leaders\": {:.2f}, \"seconds_to_sleep\": {:.2f}, \"cpu_seconds_to_leaders\": {:.2f}, "
        "\"idle_cpu_percent\": {:.2f}, \"idle_turns_per_second\": {:.1f}, \"heap_bytes_per_region\": {:.0f}}}\n",
        self_, arguments_.stores, regions, Count([](const Peer& peer) { return peer.is_leader(); }), loaded_, led,
        asleep, cpu_led, share * 100,
        static_cast<double>(store_->turns() - turns) / static_cast<double>(arguments_.seconds),
        static_cast<double>(HeapBytes() - heap_before_) / regions);
  }

  /// The others may need this store until they have measured, too.
  void Linger() { runtime_.scheduler.SleepFor(seconds(2)); }

 private:
  double Elapsed() const { return static_cast<double>((runtime_.clock.FreshNow() - begun_).count()) / 1e9; }

  template <class Is>
  size_t Count(Is is) const {
    return static_cast<size_t>(std::count_if(store_->peers().begin(), store_->peers().end(),
                                             [&](const auto& peer) { return is(*peer.second); }));
  }
  bool AllSleep() const {
    return Count([](const Peer& peer) { return peer.asleep(); }) == store_->peers().size();
  }
  template <class Condition>
  void Await(Condition condition) {
    while (!condition()) runtime_.scheduler.SleepFor(milliseconds(20));
  }

  /// The leader of the first region divides it until there are enough.
  void SplitOff() {
    Peer* first = store_->Find(kFirst);
    const size_t have = store_->peers().size();
    if (first == nullptr || !first->is_leader() || have >= arguments_.regions) return;
    std::vector<SplitPart> parts;
    for (size_t i = have; i < std::min<size_t>(have + kPartsPerSplit, arguments_.regions); ++i) {
      parts.push_back({.region = RegionId(kFirst.value() + i), .end = fmt::format("key{:08}", i)});
    }
    first->Split(std::move(parts), [](Result<ApplyOutcome>) {});  // If it is too early, the next look tries again.
  }

  Runtime& runtime_;
  uint64_t self_;
  const Arguments& arguments_;
  Instant begun_;
  double loaded_ = 0;
  size_t heap_before_ = 0;
  RegionOptions options_;
  KnownTime time_;
  std::unique_ptr<Engine> engine_;
  std::optional<Committer> committer_;
  std::unique_ptr<LogStore> logs_;
  std::optional<TaskGroup> raw_reads_;
  std::optional<RawStore> raw_;
  std::optional<Store> store_;
};

Status RunStore(uint64_t self, const Arguments& arguments, bool found) {
  RealOptions options{.cluster = ClusterId(1), .node = NodeIdOf(StoreId(self))};
  options.listen_address = fmt::format("127.0.0.1:{}", arguments.port + self);
  options.data_directory = fmt::format("{}/store{}", arguments.directory, self);
  options.log.level = LogLevel::kWarn;
  for (uint64_t store = 1; store <= arguments.stores; ++store) {
    options.addresses[NodeIdOf(StoreId(store))] = fmt::format("127.0.0.1:{}", arguments.port + store);
  }
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RealProcess> process, RealProcess::Create(options));
  return process->RunFiber([&](Runtime& runtime) {
    IdleStore store(runtime, self, arguments);
    ORRERY_RETURN_IF_ERROR(store.Open());
    if (found) ORRERY_RETURN_IF_ERROR(store.Found());
    if (!found) store.Measure();
    store.Linger();
    return Status::Ok();
  });
}

/// All stores at once, each in a process of its own. False if one failed.
bool RunStores(const Arguments& arguments, bool found) {
  for (uint64_t store = 1; store <= arguments.stores; ++store) {
    if (fork() != 0) continue;
    const Status status = RunStore(store, arguments, found);
    if (!status.ok()) fmt::print(stderr, "idle_regions: store {}: {}\n", store, status.ToString());
    std::fflush(stdout);
    _exit(status.ok() ? 0 : 1);
  }
  bool good = true;
  for (int result = 0; wait(&result) > 0;) good = good && result == 0;
  return good;
}

}  // namespace
}  // namespace orrery::bench

int main(int argc, char** argv) {
  CLI::App app("What regions cost in which nothing happens");
  orrery::bench::Arguments arguments;
  app.add_option("--regions", arguments.regions)->check(CLI::PositiveNumber);
  app.add_option("--stores", arguments.stores)->check(CLI::Range(1, 9));
  app.add_option("--directory", arguments.directory, "Made, and removed at the end");
  app.add_option("--port", arguments.port, "Store N listens at 127.0.0.1, port + N");
  app.add_option("--seconds", arguments.seconds, "How long the idle stores are watched")->check(CLI::PositiveNumber);
  CLI11_PARSE(app, argc, argv);
  if (std::filesystem::exists(arguments.directory)) {
    fmt::print(stderr, "idle_regions: {} exists already\n", arguments.directory);
    return 1;
  }
  const bool good = orrery::bench::RunStores(arguments, true) && orrery::bench::RunStores(arguments, false);
  std::filesystem::remove_all(arguments.directory);
  return good ? 0 : 1;
}
