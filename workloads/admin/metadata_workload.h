#pragma once

#include <map>
#include <set>
#include <string>

#include "api/pd/pd_admin_api.h"
#include "workloads/admin/admin_workload.h"
#include "workloads/timestamp_workload.h"

namespace orrery {

/// Reads the placement driver's members, stores and configuration, allocates ids, and creates, loads and deletes
/// keyspaces, by gRPC and HTTP where the cluster serves them. `keys` is the number of keyspace names. In the end, the
/// replicas of every region must be spread over the stores' "zone" labels.
class MetadataWorkload final : public AdminWorkload {
 public:
  static constexpr std::string_view kName = "metadata";
  static constexpr std::string_view kLaw =
      "members, stores and labels are the cluster's; ids are unique; keyspaces stay until deleted, and deletions end; "
      "replicas spread over zones";

  explicit MetadataWorkload(const WorkloadOptions& options);

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;

 protected:
  Status Perform(Step& step) override;
  Status CheckFinalState(Step& step) override;

 private:
  using Keyspaces = std::map<std::string, uint32_t>;

  /// Keeps the names of several instances of the workload apart.
  std::string InstanceSuffix() const;
  std::string KeyspaceName(uint64_t number) const;
  /// Checks a keyspace against all that were seen, and remembers it.
  Status OnKeyspace(const std::string& name, uint32_t id);
  /// `required` and `deleted`: those that had been seen, and deleted, when the request was sent.
  Status OnKeyspaces(const KeyspaceList& list, const Keyspaces& required, const std::set<uint32_t>& deleted);

  // These suspend.
  Status AllocateIds(Step& step);
  Status CreateKeyspace(Step& step);
  static Status SendInvalidName(Step& step);
  Status FillAndDeleteKeyspace(Step& step);
  Status AbandonDeletion(Step& step, const KeyspaceOverview& keyspace);
  Status ListKeyspaces(Step& step);
  Status LoadKeyspace(Step& step);

  TimestampWorkload ids_;              ///< Only as the checker of ids.
  Keyspaces keyspaces_;                ///< Without those that are made to be deleted.
  std::set<std::string> unrequested_;  ///< The workload's names that nobody has tried to create yet.
  std::set<uint32_t> deleted_;
  std::set<uint32_t> abandoned_;  ///< The keyspaces whose deletion was recorded and left to the cluster.
  std::set<StoreId> registered_;
  std::map<uint32_t, uint32_t> deleting_;  ///< By client: the keyspace whose deletion has begun without an end.
};

}  // namespace orrery
