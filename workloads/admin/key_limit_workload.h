#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "api/region.h"
#include "api/traffic_api.h"
#include "workloads/admin/admin_workload.h"

namespace orrery {

/// Sets rate limits on keys of its own at all stores, several at a time, reads them back, and exceeds them. `keys` is
/// the number of limits that one client keeps. The network may deliver a request again much later, so every limit has a
/// new key, and a removal is checked before the end only while no message has been delivered twice.
class KeyLimitWorkload final : public AdminWorkload {
 public:
  static constexpr std::string_view kName = "key-limits";
  static constexpr std::string_view kLaw =
      "an acknowledged limit survives restarts and other limits, and is enforced; a refused write has no effect";

  explicit KeyLimitWorkload(const WorkloadOptions& options)
      : AdminWorkload(options, "wrong-limit"), active_(options.clients), removed_(options.clients) {}

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;

 protected:
  Status Perform(Step& step) override;
  /// Checks the limits once more, removes all, and checks that they are gone.
  Status CheckFinalState(Step& step) override;

 private:
  struct Limit {
    Bytes key;
    KeyLimit row;
    /// The stores that acknowledged it, each with its ClusterObserver::DiskLosses before the request.
    std::map<StoreId, uint64_t> acknowledged = {};
    uint64_t duplicates = 0;             ///< ClusterObserver::Duplicates before the request.
    std::set<uint64_t> newest = {};      ///< Its key holds one of these values, if there are any,
    std::set<uint64_t> unanswered = {};  ///< or one of these.

    bool MustBeAt(StoreId store, const ClusterObserver& cluster) const;
  };
  /// The value numbers that one burst of writes has sent, grouped by outcome.
  struct Burst {
    std::set<uint64_t> accepted;
    std::set<uint64_t> refused;
  };
  /// Records that a store has acknowledged a limit, and then its removal.
  struct Removal {
    StoreId store;
    Bytes row_key;
    uint64_t duplicates = 0;  ///< As Limit::duplicates.
  };

  /// Whether the store reports only limits that were set, and none whose removal it has acknowledged to this client.
  Status CheckNoneExtra(const Step& step, StoreId store, const std::vector<KeyLimit>& reported) const;

  // These suspend.
  Status SetLimits(Step& step);
  /// Checks the report of every store that answers, and returns the reports. `limits` must not change meanwhile.
  Result<std::map<StoreId, TrafficReport>> CheckReports(Step& step, const std::vector<Limit>& limits) const;
  Status Exceed(Step& step, Limit& limit) const;
  Burst SendBurst(Step& step, const Bytes& key, const Region& region, StoreId leader) const;

  std::vector<std::vector<Limit>> active_;     ///< By client, oldest first.
  std::vector<std::vector<Removal>> removed_;  ///< By client, the latest ones.
  std::map<Bytes, uint32_t> rates_;            ///< Of every limit that was ever sent, by row key.
};

}  // namespace orrery
