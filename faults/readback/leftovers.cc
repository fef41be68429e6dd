#include "faults/readback/leftovers.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <vector>

#include "raft/region/log/group_storage.h"
#include "raft/region/region_keys.h"
#include "raft/region/store/store.h"
#include "sim/disk/sim_disk.h"
#include "storage/damage_record.h"
#include "storage/dropped_ranges.h"
#include "storage/key_codec.h"

namespace orrery::faults {
namespace {

/// The replicas and tombstones that the rows of a store describe.
struct StoredRegions {
  std::map<RegionId, RegionRecord> replicas;
  std::map<RegionId, Tombstone> tombstones;
};

struct RangeOwner {
  Bytes begin;
  Bytes end;
  RegionId region;
};

/// The region that the last eight bytes of `prefixed` would name, in a key with the same prefix.
RegionId RegionInKey(ByteView key, ByteView prefixed) {
  return RegionId(Decoder(key.substr(prefixed.size() - sizeof(uint64_t))).BigEndian64());
}

Result<StoredRegions> ReadStoredRegions(const WrittenRows& rows) {
  StoredRegions regions;
  const WrittenRows::Table& raft = rows.table(ColumnFamily::kRaft);
  for (auto row = raft.begin(); row != raft.end();) {
    ORRERY_ASSIGN_OR_RETURN(const RaftKey key, DecodeRaftKey(row->first));
    const auto state = raft.find(RaftRecordKey(key.region, RaftTag::kRegionState));
    if (state == raft.end()) {
      return Status(StatusCode::kCorruption, fmt::format("region {} has Raft rows but no replica", key.region.value()));
    }
    ORRERY_ASSIGN_OR_RETURN(const ByteView record,
                            DecodeGroupRecord(key.region, RaftTag::kRegionState, *state->second));
    ORRERY_ASSIGN_OR_RETURN(regions.replicas[key.region], DecodeRegionRecord(record));
    row = raft.lower_bound(RaftRegionEnd(key.region));
  }
  const WrittenRows::Table& meta = rows.table(ColumnFamily::kMeta);
  const Bytes first = TombstoneKey(RegionId());
  for (auto row = meta.lower_bound(first), end = meta.upper_bound(TombstoneKey(RegionId(UINT64_MAX))); row != end;
       ++row) {
    ORRERY_ASSIGN_OR_RETURN(regions.tombstones[RegionInKey(row->first, first)], DecodeTombstone(*row->second));
  }
  return regions;
}

/// The log of a merged replica is removed after its tombstone is written. All others go together with it.
std::optional<Leftover> FindRemovedReplica(const StoredRegions& regions) {
  for (const auto& [region, tombstone] : regions.tombstones) {
    const auto replica = regions.replicas.find(region);
    if (replica == regions.replicas.end() || tombstone.peer == Tombstone::kMerged) continue;
    if (replica->second.self > tombstone.peer) continue;
    return Leftover{"replica", fmt::format("peer {} of region {} has a tombstone, and still has its Raft rows",
                                           replica->second.self.value(), region.value())};
  }
  return std::nullopt;
}

std::optional<Leftover> FindStrayMachineRow(const WrittenRows& rows, const StoredRegions& regions) {
  const WrittenRows::Table& meta = rows.table(ColumnFamily::kMeta);
  const Bytes first = MachineKey(RegionId(), "");
  const Bytes end = MachineKey(RegionId(UINT64_MAX), "");
  for (auto row = meta.lower_bound(first); row != meta.end() && row->first < end;) {
    const RegionId region = RegionInKey(row->first, first);
    const auto tombstone = regions.tombstones.find(region);
    const bool is_being_cleared = tombstone != regions.tombstones.end() && tombstone->second.clearing;
    if (!is_being_cleared && !regions.replicas.contains(region)) {
      return Leftover{"machine-row", fmt::format("the {} belongs to region {}, which has no replica here",
                                                 RowText(ColumnFamily::kMeta, row->first), region.value())};
    }
    row = meta.lower_bound(MachineRows(region).end);
  }
  return std::nullopt;
}

/// Sorted by their first keys, and without empty ranges.
std::vector<RangeOwner> RangeOwnersOf(const StoredRegions& regions) {
  std::vector<RangeOwner> owners;
  for (const auto& [region, replica] : regions.replicas) {
    const auto tombstone = regions.tombstones.find(region);
    const bool was_merged = tombstone != regions.tombstones.end() && tombstone->second.peer == Tombstone::kMerged;
    if (!was_merged && !replica.conf.members.empty()) owners.push_back({replica.begin, replica.end, region});
  }
  for (const auto& [region, tombstone] : regions.tombstones) {
    if (tombstone.clearing) owners.push_back({tombstone.begin, tombstone.end, region});
  }
  std::erase_if(owners, [](const RangeOwner& owner) { return !owner.end.empty() && owner.begin >= owner.end; });
  std::ranges::stable_sort(owners, {}, &RangeOwner::begin);
  return owners;
}

std::optional<Leftover> FindRowIn(const WrittenRows& rows, ByteView begin, ByteView end) {
  for (const KeyRange& gap : ReplicatedRows(begin, end)) {
    const WrittenRows::Table& table = rows.table(gap.family);
    const auto row = table.lower_bound(begin);
    if (row == table.end() || !RangeHolds(gap, row->first)) continue;
    return Leftover{"row", fmt::format("the {} lies outside of every replica, and is not being cleared",
                                       RowText(gap.family, row->first))};
  }
  return std::nullopt;
}

std::optional<Leftover> FindStrayRow(const WrittenRows& rows, const std::vector<RangeOwner>& owners) {
  const RangeOwner* before = nullptr;
  for (const RangeOwner& owner : owners) {
    if (before != nullptr && (before->end.empty() || before->end > owner.begin)) {
      return Leftover{"overlap", fmt::format("the stored ranges of regions {} and {} overlap", before->region.value(),
                                             owner.region.value())};
    }
    const ByteView from = before == nullptr ? ByteView() : before->end;
    if (from < owner.begin) {
      if (auto stray = FindRowIn(rows, from, owner.begin)) return stray;
    }
    before = &owner;
  }
  if (before != nullptr && before->end.empty()) return std::nullopt;
  return FindRowIn(rows, before == nullptr ? ByteView() : before->end, "");
}

/// The simulated disk says what is stored, and RocksDB what it uses.
std::optional<Leftover> FindOrphanedFiles(Engine& engine, sim::SimDisk& disk, const std::string& folder) {
  uint64_t stored_bytes = 0;
  for (const std::string& name : disk.List(folder).value_or({})) {
    if (sim::ClassOf(name) != sim::PathClass::kTable) continue;
    const uint64_t bytes = disk.SizeOf(fmt::format("{}/{}", folder, name)).value_or(0);
    stored_bytes += bytes - std::min(bytes, disk.header_bytes());
  }
  uint64_t used_bytes = 0;
  for (const EngineFigure& figure : engine.Figures()) {
    const std::string_view name = figure.name;
    if (name == "table_bytes" || name == "blob_bytes") used_bytes += figure.value;
  }
  if (stored_bytes <= used_bytes) return std::nullopt;
  return Leftover{"table", fmt::format("the tables and blob files in {} have {} bytes, but the engine uses only {}",
                                       folder, stored_bytes, used_bytes)};
}

}  // namespace

std::optional<Leftover> FindEngineLeftover(Engine& engine, sim::SimDisk& disk, const std::string& folder) {
  const std::vector<std::string> staged = disk.List(folder + ".import").value_or({});
  if (!staged.empty()) return Leftover{"staged-file", fmt::format("the staged file {} is still there", staged.front())};
  if (disk.Peek(fmt::format("{}/{}", kOpenQuarantine, kStoreIdentFile))) {
    return Leftover{"quarantine", "a quarantine was decided, but not completed"};
  }
  std::optional<Leftover> pending;
  const auto note = [&pending](ByteView key, ByteView) {
    if (key.starts_with(kDropPrefix)) return true;  // An open does not wait for it.
    pending = Leftover{"import", fmt::format("the import {} is still pending", Printable(key))};
    return false;
  };
  // Damage that is reported is no leftover.
  engine.ScanNow({ColumnFamily::kMeta, Bytes(kImportPrefix), Bytes(kImportEnd)}, note).IgnoreError();
  return pending ? pending : FindOrphanedFiles(engine, disk, folder);
}

std::optional<Leftover> FindRegionLeftover(const WrittenRows& rows) {
  const Result<StoredRegions> regions = ReadStoredRegions(rows);
  if (!regions.ok()) return Leftover{"record", std::string(regions.status().message())};
  if (auto replica = FindRemovedReplica(*regions)) return replica;
  if (auto row = FindStrayMachineRow(rows, *regions)) return row;
  return FindStrayRow(rows, RangeOwnersOf(*regions));
}

}  // namespace orrery::faults
