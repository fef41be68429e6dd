#include "server/machine_limits.h"

#include <algorithm>

#include "server/config_knobs.h"

namespace orrery {
namespace {

/// A knob is at most this part of the memory limit, and this part of the disk; 0: it does not depend on it.
struct Derivation {
  std::string_view key;
  uint64_t memory_part;
  uint64_t disk_part = 0;
};

constexpr Derivation kDerivations[] = {
    {"storage.write_buffer_bytes", 64, 128}, {"storage.wal_bytes_max", 8, 32},   {"storage.file_bytes", 0, 256},
    {"storage.level_base_bytes", 0, 64},     {"storage.import_table_bytes", 32}, {"storage.log_cache_bytes_max", 32},
    {"storage.queue_bytes_max", 64},         {"raft.cache_bytes_max", 32},       {"raft.inbox_bytes_max", 64},
    {"raft.send_queue_bytes_max", 64},       {"limits.pending_bytes_max", 64},   {"limits.write_bytes_max", 128, 256},
    {"limits.reply_bytes_max", 16},          {"limits.buffer_bytes_max", 8},
};

/// The Raft logs get this part of a store's disk.
constexpr uint64_t kLogDiskPart = 16;
/// The scrub is fast enough to read a full disk in a day.
constexpr uint64_t kScrubPassSeconds = 86'400;

/// Room for the write buffers, a compaction, and what was accepted before the limit was noticed.
uint64_t DefaultReserve(const Machine& machine) {
  constexpr uint64_t kUsual = uint64_t{2} << 30;
  constexpr uint64_t kLargest = uint64_t{32} << 30;
  return std::min(machine.disk / 4, std::clamp(machine.disk / 50, kUsual, kLargest) * machine.stores);
}

}  // namespace

uint64_t DefaultMemoryLimit(const Machine& machine) {
  const uint64_t of_machine = machine.memory == 0 ? UINT64_MAX : machine.memory / (machine.is_dedicated ? 2 : 4);
  const uint64_t of_cgroup = machine.cgroup_memory == 0 ? UINT64_MAX : machine.cgroup_memory / 5 * 4;
  // A control group that is smaller than the machine was sized for its processes.
  return (of_cgroup < machine.memory ? of_cgroup : of_machine) / machine.stores;
}

void FitToMachine(const Machine& machine, const std::set<std::string, std::less<>>& stated, StoreOptions& options) {
  const std::vector<ConfigKnob> knobs = ConfigKnobs(options);
  const auto knob_of = [&knobs](std::string_view key) { return *std::ranges::find(knobs, key, &ConfigKnob::key); };
  const auto derive = [&](std::string_view key, uint64_t value) {
    const ConfigKnob knob = knob_of(key);
    if (!stated.contains(key)) knob.target.Set(std::clamp(value, knob.low, knob.high));
  };
  if (machine.memory != 0) derive("limits.memory_bytes", DefaultMemoryLimit(machine));
  derive("storage.reserve_bytes", DefaultReserve(machine));
  if (options.memory_bytes != 0) derive("storage.block_cache_bytes", options.memory_bytes / 4);
  if (const uint64_t disk = machine.disk / machine.stores; disk != 0) {
    derive("raft.log_bytes_max", disk / kLogDiskPart);
    derive("storage.scrub_bytes_per_second", std::max(options.scrub_bytes_per_second, disk / kScrubPassSeconds));
  }
  for (const Derivation& each : kDerivations) {
    uint64_t value = knob_of(each.key).target.Get();
    if (each.memory_part != 0 && options.memory_bytes != 0)
      value = std::min(value, options.memory_bytes / each.memory_part);
    if (each.disk_part != 0 && machine.disk != 0)
      value = std::min(value, machine.disk / machine.stores / each.disk_part);
    derive(each.key, value);
  }
  // A stated value may bound a derived one.
  EngineOptions& engine = options.engine;
  engine.wal_bytes_max = std::max(engine.wal_bytes_max, engine.write_buffer_bytes);
  engine.level_base_bytes = std::max(engine.level_base_bytes, engine.file_bytes);
}

}  // namespace orrery
