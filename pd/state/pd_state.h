#pragma once

#include <map>
#include <optional>
#include <string>

#include "pd/state/command.h"
#include "pd/state/region_map.h"
#include "runtime/base/function_ref.h"

namespace orrery {

/// All that the placement driver's log has told: small enough to be held in memory by every member. A function of the
/// log and a value; never suspends.
class PdState {
 public:
  /// Hears the rows that change; no value: the row goes.
  using RowSink = FunctionRef<void(ByteView name, std::optional<ByteView> value)>;

  const ClusterFacts& cluster() const { return cluster_; }
  const PdConfig& config() const { return config_; }
  PdPolicy policy() const { return policy_.value_or(PdPolicy()); }
  /// See api/cluster_version.h.
  uint32_t version() const { return version_; }
  /// No id at or above it was given out yet.
  uint64_t ids_below() const { return ids_below_; }
  /// No timestamp of this millisecond or a later one was given out yet.
  uint64_t timestamps_below_ms() const { return timestamps_below_ms_; }
  /// Tombstones, too.
  const std::map<StoreId, StoreRecord>& stores() const { return stores_; }
  const RegionMap<Region>& regions() const { return regions_; }
  Timestamp gc_safe_point() const { return gc_safe_point_; }
  /// By name. Those that have expired may still be there.
  const std::map<std::string, ServiceSafePoint>& services() const { return services_; }

  /// Numbers of keyspaces by name, but for the default one; with the records of deleted ones (pd/keyspaces.h).
  const std::map<std::string, uint32_t>& keyspaces() const { return keyspaces_; }

  /// By number. Only those that were created or deleted from cluster version 4 on.
  const std::map<uint32_t, KeyspaceLife>& keyspace_lives() const { return keyspace_lives_; }
  const Timeline& timeline() const { return timeline_; }
  /// The cluster's very first limit of timestamps, if this object has applied it; otherwise 0. It is in no row, so
  /// members may differ in it.
  uint64_t first_limit_ms() const { return first_limit_ms_; }

  /// Also those of stores that were removed, or have not registered.
  const std::map<StoreId, ProcessRecord>& processes() const { return processes_; }
  /// As in SettingsRecord. ClusterSettingsOf (pd/settings_agreement.h) gives all values.
  const SettingMap& settings() const { return settings_; }

  /// Users and roles; revision 0 until they are first changed.
  const AccessRecord& access() const { return access_; }

  /// Where in the log something was last decided: a command that replaces records names it.
  LogIndex decided_at() const { return decided_at_; }

  /// Applies the command of the entry `at`. kOk: the state is now at least as new as its records. kConflict: something
  /// else was decided since it was, and it had no effect.
  StatusCode Apply(LogIndex at, const PdCommand& command, RowSink rows);

  /// Takes back a row that a sink has heard. kCorruption, kVersionMismatch.
  Status Restore(ByteView name, ByteView value);
  /// The whole state as rows, in the order of their names: equal states give equal rows.
  void VisitRows(RowSink visit) const;

 private:
  void Take(const AccessRecord& record, RowSink rows);
  void Take(const ClusterFacts& facts, RowSink rows);
  void Take(const GcSafePoint& record, RowSink rows);
  void Take(const IdsBelow& record, RowSink rows);
  void Take(const ProcessRecord& process, RowSink rows);
  void Take(const SettingsRecord& record, RowSink rows);
  void Take(const PdConfig& config, RowSink rows);
  void Take(const PdPolicy& policy, RowSink rows);
  void Take(const Region& region, RowSink rows);
  void Take(const StoreRecord& store, RowSink rows);
  void Take(const TimestampsBelow& record, RowSink rows);
  void Take(const ServiceSafePoint& service, RowSink rows);
  void Take(const KeyspaceRecord& keyspace, RowSink rows);
  void Take(const ClusterVersion& record, RowSink rows);
  void Take(const Timeline& timeline, RowSink rows);
  void Take(const KeyspaceLife& life, RowSink rows);

  LogIndex decided_at_;
  ClusterFacts cluster_;
  PdConfig config_;
  std::optional<PdPolicy> policy_;
  uint32_t version_ = kFirstClusterVersion;
  uint64_t ids_below_ = kFirstFreeId;
  uint64_t timestamps_below_ms_ = 0;
  std::map<StoreId, StoreRecord> stores_;
  std::map<StoreId, ProcessRecord> processes_;
  SettingMap settings_;
  RegionMap<Region> regions_;
  Timestamp gc_safe_point_;
  std::map<std::string, ServiceSafePoint> services_;
  std::map<std::string, uint32_t> keyspaces_;
  AccessRecord access_;
  std::map<uint32_t, KeyspaceLife> keyspace_lives_;
  Timeline timeline_;
  uint64_t first_limit_ms_ = 0;
};

}  // namespace orrery
