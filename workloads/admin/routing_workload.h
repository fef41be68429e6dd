#pragma once

#include <optional>
#include <span>
#include <vector>

#include "api/keys/keys.h"
#include "workloads/admin/admin_workload.h"
#include "workloads/admin/region_audit.h"

namespace orrery {

/// Looks up regions at the placement driver by key, by id and by range, and has it split and scatter them. `keys` is
/// the number of keys at which it splits. Without gRPC, every operation reads the native overview instead.
class RoutingWorkload final : public AdminWorkload {
 public:
  static constexpr std::string_view kName = "routing";
  static constexpr std::string_view kLaw =
      "a returned region existed and fits the request; under one PD leader it is not forgotten, nor its epoch lowered";

  explicit RoutingWorkload(const WorkloadOptions& options) : AdminWorkload(options, "wrong-region") {}

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;

 protected:
  Status Perform(Step& step) override;
  /// Waits until the placement driver's regions cover all keys, and are as new as those of the stores.
  Status CheckFinalState(Step& step) override;

 private:
  /// The cluster's state when a lookup was sent, and the member that answered it.
  struct Lookup {
    Step& step;
    RegionAudit::Time sent = 0;
    uint64_t elections = 0;
    StoreId member = {};

    /// Empty if an election has overlapped the request.
    std::optional<RegionAudit::Leadership> Source() const;
  };

  /// As RegionAudit::Known.
  std::vector<Region> Known(const Lookup& lookup) const;
  /// Checks the answer to a lookup by key, which holds one region or none.
  Status CheckByKey(const Lookup& lookup, std::span<const Region> returned, const Bytes& key, bool previous) const;
  /// Checks that a region which the answer leaves out is not a known one.
  Status CheckUnknown(const Lookup& lookup, RegionId id) const;
  // All but the next two suspend.
  template <class Message>
  Result<Region> Audit(const Lookup& lookup, const Message& message);
  template <class Messages>
  Result<std::vector<Region>> AuditAll(const Lookup& lookup, const Messages& messages);
  Result<std::vector<Region>> ReadOverview(Step& step);
  Status GetByKey(Lookup& lookup, bool previous);
  static Status GetByV1Key(Step& step, KeyMode mode);
  Status GetById(Lookup& lookup);
  Status Query(Lookup& lookup);
  Status Scan(Lookup& lookup);
  Status BatchScan(Lookup& lookup);
  Status Split(Step& step) const;
  static Status Scatter(Step& step);

  RegionAudit audit_;
};

}  // namespace orrery
