#pragma once

#include <cstdint>
#include <string_view>
#include <variant>
#include <vector>

#include "server/store_config.h"

namespace orrery {

/// A number or flag of a StoreOptions that cluster.toml may set. Durations are whole milliseconds there.
class KnobTarget {
 public:
  // NOLINTBEGIN(google-explicit-constructor): a knob is its place.
  KnobTarget(bool* flag) : place_(flag) {}
  KnobTarget(int* number) : place_(number) {}
  KnobTarget(uint32_t* number) : place_(number) {}
  KnobTarget(uint64_t* number) : place_(number) {}
  KnobTarget(Duration* duration) : place_(duration) {}
  // NOLINTEND(google-explicit-constructor)

  bool is_flag() const { return std::holds_alternative<bool*>(place_); }
  /// In the file's unit; a flag is 0 or 1.
  uint64_t Get() const;
  /// Requires: the value fits its type.
  void Set(uint64_t value) const;

 private:
  std::variant<bool*, int*, uint32_t*, uint64_t*, Duration*> place_;
};

/// One key of a section of cluster.toml.
struct ConfigKnob {
  std::string_view key;  ///< "raft.tick_ms".
  KnobTarget target;
  std::string_view unit;  ///< "ms", "bytes", ...; empty for a flag or a plain number.
  // Allowed are low to high. Of flags they mean nothing.
  uint64_t low = 0;
  uint64_t high = 1;

  /// The value is also bound by another key: at least its value plus `offset`, or, if `is_limit`, at most that.
  struct Bound {
    std::string_view key;  ///< Empty: none.
    int64_t offset = 0;
    bool is_limit = false;
  };
  Bound bound;
};

/// Every key below [raft], [storage] and [limits], each with its place in `options`, which outlives the list.
/// docs/reference/configuration.md explains the same list; a test compares them.
std::vector<ConfigKnob> ConfigKnobs(StoreOptions& options);

/// The other keys of the file.
inline constexpr std::string_view kConfigRootKeys[] = {"cluster_id",
                                                       "name",
                                                       "store.id",
                                                       "store.shards",
                                                       "store.shard_ids",
                                                       "store.address",
                                                       "store.status_address",
                                                       "store.redis_address",
                                                       "store.redis.cluster_address",
                                                       "store.tikv_address",
                                                       "store.pd_address",
                                                       "store.pd_raw_address",
                                                       "store.pd_v2_address",
                                                       "store.data_dir",
                                                       "store.roles",
                                                       "store.labels",
                                                       "store.listen_address",
                                                       "tls.certificate",
                                                       "tls.key",
                                                       "tls.ca",
                                                       "tls.status",
                                                       "tls.directory",
                                                       "tls.optional_at",
                                                       "cluster_tls.mode",
                                                       "cluster_tls.directory",
                                                       "cluster_tls.user",
                                                       "cluster_tls.ca",
                                                       "cluster_tls.certificate",
                                                       "cluster_tls.key",
                                                       "auth.required",
                                                       "auth.public_metrics",
                                                       "encryption.key_file",
                                                       "encryption.key_command",
                                                       "encryption.allow_plain",
                                                       "redis.cluster_address",
                                                       "redis.password_file",
                                                       "redis.redeliver_prefixes",
                                                       "redis.simple_layout",
                                                       "redis.spread_slots",
                                                       "redis.standalone",
                                                       "placement.replicas",
                                                       "placement.pd_members",
                                                       "placement.leader_zones",
                                                       "placement.split_bytes",
                                                       "placement.split_keys",
                                                       "placement.raw_split_keys",
                                                       "placement.versions_kept_ms",
                                                       "placement.silent_after_ms",
                                                       "placement.down_after_ms"};

}  // namespace orrery
