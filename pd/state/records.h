#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include "api/cluster_version.h"
#include "api/pd/moment.h"
#include "api/pd/shared_settings.h"
#include "api/pd/store_origin.h"
#include "api/region.h"
#include "api/timestamp.h"
#include "pd/state/config.h"
#include "runtime/base/bytes.h"

/// What the placement driver remembers, record by record. Each stands in a row of its own, and commands carry them in
/// the same form: a name and a value.
///
///   name                        value := version(1) fields
///   "a"                         users and roles; absent until they are first changed
///   "c"                         cluster
///   "g"                         safe point of garbage collection
///   "h"                         timeline; absent below cluster version 4
///   "i"                         ids below this were or may have been given out
///   "k" keyspace                its number; also the records of deleted keyspaces (keyspaces.h)
///   "l" keyspace (8, big-endian) when it was created and deleted, if that happened from cluster version 4 on
///   "m" store (8, big-endian)   the origin and the settings of a process; absent below cluster version 5
///   "n"                         the cluster's settings and requirements; absent below cluster version 5
///   "o"                         configuration
///   "p"                         policy; absent until it is first changed
///   "r" region (8, big-endian)  region
///   "s" store (8, big-endian)   store
///   "t"                         timestamps below this were or may have been given out
///   "u"                         cluster version; absent while it is 1
///   "v" service                 safe point of a service
///
/// Formats are frozen: golden test.
namespace orrery {

/// What is true of the whole cluster.
struct ClusterFacts {
  ClusterId cluster;
  /// How many replicas a region shall have.
  uint32_t replicas = 3;
  /// The first regions with those who found them; empty until as many stores as replicas have registered.
  std::vector<Region> founding;

  friend bool operator==(const ClusterFacts&, const ClusterFacts&) = default;
};

/// Stored as numbers.
enum class StoreState : uint8_t {
  kUp = 1,
  kDraining = 2,   ///< Its replicas move away, and it gets none.
  kTombstone = 3,  ///< Removed for good; its id is never used again.
};

struct StoreRecord {
  StoreLife life;
  StoreState state = StoreState::kUp;
  std::string address;                        ///< Where other nodes reach it.
  std::map<std::string, std::string> doors;   ///< Where clients reach it, by protocol.
  std::map<std::string, std::string> labels;  ///< Where it stands: "zone", "rack", "host".
  std::vector<Incarnation> past;              ///< Earlier lives, whose disks were lost. They must not come back.

  friend bool operator==(const StoreRecord&, const StoreRecord&) = default;
};

/// The store's "host" label, if that is one of the location labels; else empty. No region has two voters on one host.
std::string_view HostOf(const StoreRecord& store, const PdConfig& config);

/// Somebody who still reads old versions, a backup say, holds garbage collection back.
struct ServiceSafePoint {
  static constexpr uint64_t kNever = UINT64_MAX;

  std::string service;
  Timestamp safe_point;
  /// Milliseconds since 1970 by the placement driver's own timestamps. Zero: there is none any more.
  uint64_t expires_ms = 0;

  friend bool operator==(const ServiceSafePoint&, const ServiceSafePoint&) = default;
};

/// A tenant's part of the key space, by name. The default one is not recorded.
struct KeyspaceRecord {
  std::string name;
  uint32_t id = 0;

  friend bool operator==(const KeyspaceRecord&, const KeyspaceRecord&) = default;
};

struct IdsBelow {
  uint64_t id = kFirstFreeId;
  friend bool operator==(const IdsBelow&, const IdsBelow&) = default;
};
struct TimestampsBelow {
  uint64_t physical_ms = 0;
  friend bool operator==(const TimestampsBelow&, const TimestampsBelow&) = default;
};
struct GcSafePoint {
  Timestamp safe_point;
  friend bool operator==(const GcSafePoint&, const GcSafePoint&) = default;
};

struct ClusterVersion {
  uint32_t version = kFirstClusterVersion;
  friend bool operator==(const ClusterVersion&, const ClusterVersion&) = default;
};

/// Users and roles. Proposed only from cluster version 2 on.
struct AccessRecord {
  uint64_t revision = 0;  ///< That of the policy.
  Bytes policy;           ///< A serialized accesspb.Policy, which replicas do not parse.
  friend bool operator==(const AccessRecord&, const AccessRecord&) = default;
};

/// One leadership of the placement driver.
struct Era {
  uint64_t id = 0;         ///< Random, and not zero.
  uint64_t begins_ms = 0;  ///< The timestamps of all earlier eras are of earlier milliseconds.
  friend bool operator==(const Era&, const Era&) = default;
};

/// What tells this history of the cluster from others (pd/timeline.h). Proposed only from cluster version 4 on.
struct Timeline {
  uint64_t founded_ms = 0;         ///< No timestamp of this history is older. Zero: not known.
  uint64_t revision_floor_ms = 0;  ///< etcd's next revision is at least EtcdRevisionAt this time.
  std::vector<Era> eras = {};      ///< The oldest first.
  friend bool operator==(const Timeline&, const Timeline&) = default;
};

/// What PD knows of a store, or of a member without data, beside its registration. Proposed from cluster version 5 on.
struct ProcessRecord {
  StoreLife life;  ///< The incarnation is that of the directory with which `settings` were reported.
  StoreOrigin origin = {};
  SettingMap settings = {};  ///< Its own.
  friend bool operator==(const ProcessRecord&, const ProcessRecord&) = default;
};

/// The shared settings that the cluster has decided. Those of the kind kPdValue are here only to mark them as explicit,
/// without a text. Proposed only from cluster version 5 on.
struct SettingsRecord {
  SettingMap settings;
  friend bool operator==(const SettingsRecord&, const SettingsRecord&) = default;
};

using PdRecord = std::variant<ClusterFacts, GcSafePoint, IdsBelow, PdConfig, Region, StoreRecord, TimestampsBelow,
                              ServiceSafePoint, KeyspaceRecord, ClusterVersion, PdPolicy, AccessRecord, Timeline,
                              KeyspaceLife, ProcessRecord, SettingsRecord>;

Bytes RecordName(const PdRecord& record);
Bytes EncodeRecord(const PdRecord& record);
/// kCorruption if one of both is malformed, or the values cannot be (an empty range, say); kVersionMismatch.
Result<PdRecord> DecodeRecord(ByteView name, ByteView value);

/// Names of single rows, for those who remove them.
Bytes RegionRecordName(RegionId region);
Bytes ServiceRecordName(ByteView service);

}  // namespace orrery
