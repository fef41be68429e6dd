// What large values cost the disk: puts as a store does them, each to the Raft log and then to the data, and says how
// many bytes were written for it. ci/bench runs it.

#include <fmt/core.h>

#include <algorithm>
#include <fstream>
#include <string>

#include "runtime/base/random.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/real/real_process.h"
#include "storage/rocks/rocks_engine.h"

namespace orrery {
namespace {

struct Load {
  std::string folder;
  uint64_t large_value_bytes = 0;
  uint64_t value_bytes = 0;
  uint64_t keys = 0;
  uint64_t put_bytes = 0;
};

/// As long as a store keeps its log by default, but for 64 MiB: with less data, too.
constexpr uint64_t kLogBytes = uint64_t{64} << 20;

/// What this process has given to its disk.
uint64_t WrittenBytes() {
  std::ifstream figures("/proc/self/io");
  std::string name;
  for (uint64_t value = 0; figures >> name >> value;) {
    if (name == "write_bytes:") return value;
  }
  return 0;
}

Bytes Numbered(const char* prefix, uint64_t number) {
  Bytes key(prefix);
  Encoder(key).BigEndian64(number);
  return key;
}

Status Write(Runtime& runtime, Engine& engine, const WriteBatch& batch) {
  while (true) {
    const Status applied = engine.Apply(batch);
    if (applied.code() != StatusCode::kBusy) return applied;
    runtime.scheduler.SleepFor(milliseconds(1));
  }
}

Status Run(Runtime& runtime, const Load& load) {
  EngineOptions options;
  options.large_value_bytes = load.large_value_bytes;
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Engine> engine, OpenRocksEngine(runtime, options));
  Random random(1);
  Bytes value;
  random.Fill(value, load.value_bytes);
  const uint64_t puts = load.put_bytes / load.value_bytes;
  const uint64_t kept = kLogBytes / load.value_bytes;
  uint64_t before = 0;
  for (uint64_t i = 0; i < puts; ++i) {
    if (i == puts / 2) before = WrittenBytes();  // By then old values are being replaced.
    value.replace(0, 8, Numbered("", i));
    WriteBatch entry;
    entry.Put(ColumnFamily::kRaft, Numbered("log", i), value);
    if (i >= kept) entry.Delete(ColumnFamily::kRaft, Numbered("log", i - kept));
    ORRERY_RETURN_IF_ERROR(Write(runtime, *engine, entry));
    WriteBatch row;
    row.Put(ColumnFamily::kData, Numbered("row", Mix64(random.Below(load.keys))), value);
    ORRERY_RETURN_IF_ERROR(Write(runtime, *engine, row));
    if (i % 16 == 0) ORRERY_RETURN_IF_ERROR(engine->Sync());
  }
  ORRERY_RETURN_IF_ERROR(engine->Flush());
  uint64_t held = 0;
  for (const EngineFigure& figure : engine->Figures()) {
    const std::string_view name = figure.name;
    if (name == "table_bytes" || name == "blob_bytes") held += figure.value;
  }
  const auto half = static_cast<double>((puts - puts / 2) * load.value_bytes);
  fmt::print("{{\"written_per_put\": {:.3f}, \"held_bytes\": {}}}\n",
             static_cast<double>(WrittenBytes() - before) / half, held);
  return Status::Ok();
}

}  // namespace
}  // namespace orrery

int main(int argc, char** argv) {
  using namespace orrery;
  if (argc != 6) {
    fmt::print(stderr, "usage: orrery_value_bench FOLDER LARGE_VALUE_BYTES VALUE_BYTES KEYS PUT_BYTES\n");
    return 1;
  }
  const Load load{.folder = argv[1],
                  .large_value_bytes = std::stoull(argv[2]),
                  .value_bytes = std::max<uint64_t>(16, std::stoull(argv[3])),
                  .keys = std::max<uint64_t>(1, std::stoull(argv[4])),
                  .put_bytes = std::stoull(argv[5])};
  RealOptions options;
  options.cluster = ClusterId(1);
  options.node = NodeId(1);
  options.data_directory = load.folder;
  options.log.level = LogLevel::kError;
  const Result<std::unique_ptr<RealProcess>> process = RealProcess::Create(options);
  const Status done =
      process.ok() ? (*process)->RunFiber([&](Runtime& runtime) { return Run(runtime, load); }) : process.status();
  if (!done.ok()) fmt::print(stderr, "orrery_value_bench: {}\n", done.ToString());
  return done.ok() ? 0 : 1;
}
