#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "faults/history/history_scene.h"

namespace orrery::faults {

/// The clients of two tenants in a HistoryDrill, which stay up while the cluster is founded again, restored and put
/// back. Like TiKV's clients, they send only the number that they once looked up. No client may see another tenant's
/// rows. Functions suspend.
class StayingClient {
 public:
  /// `scene` outlives it.
  explicit StayingClient(HistoryScene& scene) : scene_(scene) {}

  /// Creates the keyspace of one of the tenants if it is missing, and writes the tenant's name into it.
  static Status WriteOwner(ClientHost& host, Random& random);
  /// Reads that name under every number that a tenant has ever had. Never returns.
  void Run(ClientHost& host);

 private:
  void ReadOwner(ClientHost& host, const std::string& tenant, uint32_t id, bool is_current);

  HistoryScene& scene_;
  std::set<std::pair<std::string, uint32_t>> numbers_;
};

}  // namespace orrery::faults
