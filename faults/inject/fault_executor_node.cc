#include <fmt/core.h>

#include "faults/inject/fault_executor.h"
#include "faults/inject/low_memory.h"
#include "faults/inject/table_rot.h"
#include "sim/machine_keys.h"
#include "storage/journal/reader.h"
#include "storage/wal/wal_check.h"

namespace orrery::faults {

using sim::CrashKind;
using sim::DiskFault;
using sim::PathClass;

namespace {

constexpr Duration kBootAfterRot = milliseconds(200);

CrashKind CrashOf(std::string_view how) {
  return how == "power_loss" ? CrashKind::kPowerLoss : CrashKind::kProcessKill;
}

/// What the engine needs to turn its logs into tables and to write its manifest anew.
uint64_t BytesToFlush(sim::SimDisk& disk) {
  uint64_t bytes = 0;
  for (const std::string& name : disk.List(kEngineFolder).value_or(std::vector<std::string>())) {
    if (sim::ClassOf(name) != PathClass::kWal && sim::ClassOf(name) != PathClass::kManifest) continue;
    bytes += disk.Peek(fmt::format("{}/{}", kEngineFolder, name)).value_or(ByteView()).size();
  }
  return bytes;
}

PathClass ClassOf(std::string_view how) {
  if (how.ends_with("wal")) return PathClass::kWal;
  if (how.ends_with("table")) return PathClass::kTable;
  return how == "folder" ? PathClass::kOther : PathClass::kManifest;
}

Lane LaneOf(std::string_view how) {
  if (how == "commit") return Lane::kCommit;
  return how == "read" ? Lane::kRead : Lane::kBackground;
}

}  // namespace

Status FaultExecutor::ExecuteProcess(const FaultEntry& fault) {
  if (fault.kind == FaultKind::kPowerLossAll) return BlackOut(fault);
  if (fault.kind == FaultKind::kZoneOutage) return CrashForAWhile(fault, CrashKind::kPowerLoss);
  const NodeId node = fault.targets.at(0);
  ORRERY_RETURN_IF_ERROR(RequireUp(StoreOf(node)));
  switch (fault.kind) {
    case FaultKind::kKill: return CrashForAWhile(fault, CrashKind::kProcessKill);
    case FaultKind::kPowerLoss: return CrashForAWhile(fault, CrashKind::kPowerLoss);
    case FaultKind::kPause: world_.PauseFor(node, fault.lasts); return Status::Ok();
    case FaultKind::kSlowStore: return SlowDown(fault);
    case FaultKind::kLowMemory: return LimitMemory(fault);
    case FaultKind::kCrashLoop: return CrashLoop(fault);
    case FaultKind::kRestartInLease: world_.Restart(node, CrashKind::kProcessKill); return Status::Ok();
    case FaultKind::kGracefulRestart: world_.RequestStop(node); return Status::Ok();
    default: ORRERY_UNREACHABLE(FaultName(fault.kind));
  }
}

Status FaultExecutor::CrashForAWhile(const FaultEntry& fault, CrashKind kind) {
  for (const NodeId node : fault.targets) {
    world_.Crash(node, kind);
    cluster_.HoldDown(StoreOf(node), true);
    BootLater(fault, fault.lasts, StoreOf(node));
  }
  return Status::Ok();
}

Status FaultExecutor::LimitMemory(const FaultEntry& fault) {
  const NodeId node = fault.targets.at(0);
  if (world_.ResidentBytes(node) > 0) return {StatusCode::kConflict, NodeText(node) + " is short of memory already"};
  BeginLowMemory(world_, node, fault.amount);
  const auto is_over = [this, node, boot = world_.BootCount(node)] {
    return world_.BootCount(node) != boot || world_.ResidentBytes(node) == 0;
  };
  Later(fault, fault.lasts, "free", [this, node, is_over] {
    if (!is_over()) EndLowMemory(world_, node);
  });
  cluster_.RunOnOperator({"hoard", Hash64(fault.id)},
                         [this, fault, is_over](ClientHost& host) { Hoard(cluster_, host, fault, is_over); });
  return Status::Ok();
}

/// Each way but flapping adds about a tenth of a second to what the store does.
Status FaultExecutor::SlowDown(const FaultEntry& fault) {
  constexpr uint32_t kFactor = 300;
  constexpr Duration kCpuPeriod = milliseconds(170);
  constexpr Duration kCpuPause = milliseconds(160);
  const NodeId node = fault.targets.at(0);
  if (fault.how == "disk") {
    world_.SetDiskSlow(node, kFactor);
    Later(fault, fault.lasts, "fast", [this, node] { world_.SetDiskSlow(node, 1); });
  } else if (fault.how == "network") {
    HealLater(fault, world_.SlowLink({node}, {}, kFactor));
  } else if (fault.how == "flapping") {
    sim::NodeSet others;
    for (const StoreId store : cluster_.stores()) {
      if (NodeIdOf(store) != node) others.push_back(NodeIdOf(store));
    }
    if (!others.empty()) Flap(fault, others);
  } else {
    for (Duration at{0}; at < fault.lasts; at += kCpuPeriod) {
      Later(fault, at, "pause" + std::to_string(at / kCpuPeriod),
            [this, node, kCpuPause] { world_.PauseFor(node, kCpuPause); });
    }
  }
  return Status::Ok();
}

Status FaultExecutor::BlackOut(const FaultEntry& fault) {
  for (const FaultStep& step : fault.steps) {
    world_.Crash(NodeIdOf(step.store), CrashKind::kPowerLoss);
    cluster_.HoldDown(step.store, true);
    BootLater(fault, step.after, step.store);
  }
  return Status::Ok();
}

Status FaultExecutor::CrashLoop(const FaultEntry& fault) {
  const NodeId node = fault.targets.at(0);
  for (const FaultStep& step : fault.steps) {
    Later(fault, step.after, fmt::format("crash{}", step.after.count()), [this, node, kind = CrashOf(step.how)] {
      if (world_.IsUp(node)) world_.Restart(node, kind);
    });
  }
  return Status::Ok();
}

Status FaultExecutor::ExecuteDisk(const FaultEntry& fault) {
  const NodeId node = fault.targets.at(0);
  switch (fault.kind) {
    case FaultKind::kFsyncError: return FailSync(fault);
    case FaultKind::kWriteError: return FailWrite(fault);
    case FaultKind::kDiskFull: return FillDisk(fault);
    case FaultKind::kLowSpace: return LimitSpace(fault);
    case FaultKind::kSlowDisk:
      world_.SetDiskSlow(node, static_cast<uint32_t>(fault.amount));
      Later(fault, fault.lasts, "fast", [this, node] { world_.SetDiskSlow(node, 1); });
      return Status::Ok();
    case FaultKind::kStuckDisk:
      world_.SetDiskStuck(node, true);
      Later(fault, fault.lasts, "unstuck", [this, node] { world_.SetDiskStuck(node, false); });
      return Status::Ok();
    case FaultKind::kLateJob:
      ORRERY_RETURN_IF_ERROR(RequireUp(StoreOf(node)));
      world_.DelayNextJob(node, LaneOf(fault.how), fault.lasts);
      return Status::Ok();
    case FaultKind::kBitFlip: return fault.how == "wal" ? FlipLogBit(fault) : RotTables(fault);
    case FaultKind::kRottenSectors: return RotTables(fault);
    case FaultKind::kLostDisk:
      ORRERY_RETURN_IF_ERROR(RequireBudget(StoreOf(node)));
      cluster_.LoseDisk(StoreOf(node));
      return Status::Ok();
    case FaultKind::kCrashInWrite:
    case FaultKind::kCrashInSync: return CrashInDisk(fault);
    case FaultKind::kReadError: return FailReads(fault);
    case FaultKind::kDirectorySyncError: return FailDirectorySync(fault);
    default: ORRERY_UNREACHABLE(FaultName(fault.kind));
  }
}

Status FaultExecutor::FailSync(const FaultEntry& fault) {
  world_.DiskOf(fault.targets.at(0))
      .SetFault(DiskFault::kSyncError, ClassOf(fault.how), {.probability = 1, .times_max = 1});
  return Status::Ok();
}

Status FaultExecutor::FailWrite(const FaultEntry& fault) {
  const DiskFault error = fault.how.starts_with("short") ? DiskFault::kShortWrite : DiskFault::kWriteError;
  world_.DiskOf(fault.targets.at(0)).SetFault(error, ClassOf(fault.how), {.probability = 1, .times_max = 1});
  return Status::Ok();
}

Status FaultExecutor::FailReads(const FaultEntry& fault) {
  sim::SimDisk& disk = world_.DiskOf(fault.targets.at(0));
  const auto set = [&disk, how = fault.how](double probability) {
    const sim::FaultRate rate{.probability = probability};
    if (how == "all") {
      disk.SetFaultEverywhere(DiskFault::kReadError, rate);
    } else {
      disk.SetFault(DiskFault::kReadError, ClassOf(how), rate);
    }
  };
  set(static_cast<double>(fault.amount) / 100);
  Later(fault, fault.lasts, "readable", [set] { set(0); });
  return Status::Ok();
}

Status FaultExecutor::FailDirectorySync(const FaultEntry& fault) {
  world_.DiskOf(fault.targets.at(0))
      .SetFault(DiskFault::kDirectorySyncError, PathClass::kOther, {.probability = 1, .times_max = 1});
  return Status::Ok();
}

Status FaultExecutor::FillDisk(const FaultEntry& fault) {
  sim::SimDisk& disk = world_.DiskOf(fault.targets.at(0));
  disk.SetCapacity(disk.used_bytes() + static_cast<uint64_t>(fault.amount));
  Later(fault, fault.lasts, "room", [&disk] { disk.SetCapacity(UINT64_MAX); });
  return Status::Ok();
}

Status FaultExecutor::LimitSpace(const FaultEntry& fault) {
  cluster_.low_space().OnSpaceLow(fault.lasts);
  for (const NodeId node : fault.targets) {
    sim::SimDisk& disk = world_.DiskOf(node);
    if (disk.FreeBytes()) continue;  // An earlier limit stays.
    const auto room = static_cast<uint64_t>(fault.amount);
    disk.SetSize(disk.used_bytes() + room);
    // No store can stay within less than it has yet to write. The disk then counts as full, so the store may exit.
    const bool is_full = room < BytesToFlush(disk);
    if (is_full) disk.SetCapacity(disk.used_bytes() + room);
    Later(fault, fault.lasts, fmt::format("room{}", node.value()), [&disk, is_full] {
      disk.SetSize(std::nullopt);
      if (is_full) disk.SetCapacity(UINT64_MAX);
    });
  }
  return Status::Ok();
}

Status FaultExecutor::FlipLogBit(const FaultEntry& fault) {
  const StoreId victim = StoreOf(fault.targets.at(0));
  ORRERY_RETURN_IF_ERROR(RequireBudget(victim));
  const NodeId node = NodeIdOf(victim);
  world_.Crash(node, CrashKind::kPowerLoss);
  sim::SimDisk& disk = world_.DiskOf(node);
  const Random draw(static_cast<uint64_t>(fault.amount));
  const auto flip = disk.FlipBit(PathClass::kWal, sim::SimDisk::RotWhere::kAnywhere, draw.Split("flip"));
  // Nothing vouches for the last synced batch of the log (docs/internals/decisions/0002): rot there is outside of what
  // the design promises to notice, so it is taken back.
  const std::unique_ptr<sim::SimDisk> copy = disk.CrashClone(draw.Split("look"));
  const auto decrypted = encryption::EncryptedDisk::Unlock(*copy, world_.KeysOf(node).options()).value();
  Disk& seen = decrypted != nullptr ? static_cast<Disk&>(*decrypted) : *copy;
  const bool noticed = !CheckWalFolder(seen, kEngineFolder).ok() || !journal::Reader::Open(seen, kEngineFolder).ok();
  if (flip) {
    const std::string where = fmt::format("store {}: bit {} of {} at {}{}", victim.value(), flip->bit, flip->path,
                                          flip->offset, noticed ? "" : ", taken back");
    world_.RecordNote("nemesis", Hash64(where), where);
  }
  if (flip && noticed) {
    cluster_.MarkRotten(victim);
    cluster_.MarkMustRefuse(victim);
  }
  if (flip && !noticed) disk.FlipBitAt(*flip);
  Later(fault, kBootAfterRot, "boot", [this, victim] { cluster_.EnsureUp(victim); });
  ReplaceLater(fault, victim);
  return Status::Ok();
}

/// Under a store that goes on, what it has in memory hides the damage, until it reads from the disk.
Status FaultExecutor::RotTables(const FaultEntry& fault) {
  const StoreId victim = StoreOf(fault.targets.at(0));
  ORRERY_RETURN_IF_ERROR(RequireBudget(victim));
  const bool runs = fault.how == "live_tables";
  if (!runs) {
    world_.Crash(NodeIdOf(victim), CrashKind::kPowerLoss);
    Later(fault, kBootAfterRot, "boot", [this, victim] { cluster_.EnsureUp(victim); });
  }
  sim::SimDisk& disk = world_.DiskOf(NodeIdOf(victim));
  const Random draw = Random(static_cast<uint64_t>(fault.amount)).Split("rot");
  const bool bits = fault.kind == FaultKind::kBitFlip;
  const std::string where =
      bits ? FlipTableBits(disk, world_.KeysOf(NodeIdOf(victim)), runs, draw) : RotTableSectors(disk, runs, draw);
  if (where.empty()) return Status::Ok();  // It has no table yet.
  const std::string words = fmt::format("store {} has corrupted tables:{}", victim.value(), where);
  world_.RecordNote("nemesis", Hash64(words), words);
  cluster_.MarkRotten(victim);
  ReplaceLater(fault, victim);
  return Status::Ok();
}

Status FaultExecutor::CrashInDisk(const FaultEntry& fault) {
  const NodeId victim = fault.targets.at(0);
  ORRERY_RETURN_IF_ERROR(RequireUp(StoreOf(victim)));
  const auto count = static_cast<uint64_t>(fault.amount);
  if (fault.kind == FaultKind::kCrashInSync) {
    world_.LosePowerInSync(victim, ClassOf(fault.how), count);
  } else {
    world_.CrashAtDiskMutation(victim, count, CrashOf(fault.how));
  }
  // Nobody would boot it if the operation came later.
  Later(fault, fault.lasts, "boot", [this, victim] {
    world_.ForgetCrashInDisk(victim);
    cluster_.EnsureUp(StoreOf(victim));
  });
  return Status::Ok();
}

}  // namespace orrery::faults
