#include "faults/run/findings.h"

#include <fmt/core.h>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "faults/cluster/sim_cluster.h"
#include "faults/run/count_text.h"
#include "faults/state/serving_layers.h"
#include "faults/trace/key_text.h"
#include "raft/kv/raw_value.h"
#include "raft/region/peer.h"
#include "raft/region/region_keys.h"
#include "raft/region/store/store.h"
#include "server/node/store_data.h"
#include "sim/disk/sim_disk.h"
#include "txn/mvcc/version_key.h"

namespace orrery::faults {
namespace {

constexpr size_t kDifferingRowsShownMax = 4;

using RowName = std::pair<ColumnFamily, Bytes>;

struct ReplicaRows {
  StoreId store;
  std::map<RowName, Bytes> rows;
};

/// Nothing if they cannot all be read.
std::optional<ReplicaRows> ReadReplica(StoreId store, Engine& engine, const Region& region) {
  ReplicaRows replica{.store = store, .rows = {}};
  const std::unique_ptr<EngineSnapshot> snapshot = engine.TakeSnapshot();
  for (const KeyRange& range : ReplicatedRows(region.begin, region.end)) {
    const Status read = snapshot->ScanNow(range, [&](ByteView key, ByteView value) {
      replica.rows.emplace(RowName(range.family, key), value);
      return true;
    });
    if (!read.ok()) return std::nullopt;
  }
  return replica;
}

std::string RowNameText(const RowName& name) {
  const auto& [family, key] = name;
  if (family == ColumnFamily::kLock) return "the lock of " + TracedKey(key);
  const Result<txn::VersionKeyParts> version = txn::ParseVersionKey(key);
  if (family != ColumnFamily::kWrite || !version.ok()) return TracedKey(key);
  return fmt::format("the record of {} at {}", TracedKey(version->row_key), version->at.value());
}

std::string HoldingText(const ReplicaRows& replica, const RowName& name) {
  const auto row = replica.rows.find(name);
  if (row == replica.rows.end()) return fmt::format("store {} lacks it", replica.store.value());
  const Result<RawValue> raw = DecodeRawValue(row->second);
  const bool is_raw = name.first == ColumnFamily::kData && raw.ok();
  const std::string expiry = is_raw && raw->expires_s != 0 ? fmt::format(" until {}", raw->expires_s) : "";
  return fmt::format("store {} has {}{}", replica.store.value(),
                     is_raw ? TracedValue(raw->value) : TracedValue(row->second), expiry);
}

std::string DifferenceText(RegionId region, LogIndex applied, const ReplicaRows& one, const ReplicaRows& other) {
  std::set<RowName> differing;
  for (const auto& [own, theirs] : {std::pair(&one, &other), std::pair(&other, &one)}) {
    for (const auto& [name, value] : own->rows) {
      const auto same = theirs->rows.find(name);
      if (same == theirs->rows.end() || same->second != value) differing.insert(name);
    }
  }
  if (differing.empty()) return "";
  std::string text = fmt::format("\nAt index {} of region {}, the replicas differ in {}:", applied.value(),
                                 region.value(), CountText(differing.size(), "row"));
  size_t shown = 0;
  for (const RowName& name : differing) {
    if (++shown > kDifferingRowsShownMax) break;
    text += fmt::format("\n  {}: {}, {}", RowNameText(name), HoldingText(one, name), HoldingText(other, name));
  }
  return text;
}

}  // namespace

std::vector<std::string> SyncedLossesOf(SimCluster& cluster) {
  std::vector<std::string> sentences;
  for (const StoreId store : cluster.stores()) {
    const sim::FileLoss& loss = cluster.world().DiskOf(NodeIdOf(store)).largest_synced_loss();
    if (loss.synced_bytes > 0) sentences.push_back(fmt::format("store {} {}", store.value(), loss.ToString()));
  }
  return sentences;
}

std::string DifferingRowsOf(SimCluster& cluster) {
  std::map<std::pair<RegionId, LogIndex>, ReplicaRows> first;
  for (const StoreId id : cluster.stores()) {
    const std::optional<NodeLayers> layers = ServingLayers(cluster.world(), NodeIdOf(id));
    if (!layers) continue;
    Store& store = layers->data.store();
    for (const auto& [region, peer] : store.peers()) {
      if (region == kPdRegion || !peer->initialised() || !peer->settled() || peer->installing()) continue;
      const std::optional<ReplicaRows> replica = ReadReplica(id, store.parts().engine, peer->region());
      if (!replica) continue;
      const auto [known, is_first] = first.try_emplace({region, peer->applied()}, *replica);
      std::string text = is_first ? "" : DifferenceText(region, peer->applied(), known->second, *replica);
      if (!text.empty()) return text;
    }
  }
  return "";
}

}  // namespace orrery::faults
