#pragma once

#include <string>
#include <vector>

#include "api/pd/shared_settings.h"
#include "client/pd_client.h"
#include "server/join/directory.h"
#include "server/store/addresses/dialer.h"

namespace orrery::joining {

/// Queries PD to choose the store id that a joining process may take. All functions but the accessors suspend. Unless
/// stated otherwise, their errors can be retried, and their messages are sentences for the operator.
class IdChoice {
 public:
  /// `stores` is not empty, and names stores of `cluster` through which the placement driver may be found. `address`
  /// is the one that this process advertises.
  IdChoice(const ClusterLine& line, ClusterId cluster, const std::vector<StoreAddress>& stores, std::string address);

  /// Reads the stores and the members. The other functions require that it has succeeded. kVersionMismatch: the cluster
  /// has no placement driver.
  Status Look();

  /// Null unless it has registered.
  const StoreOverview* Find(StoreId store) const;
  /// Whether it has registered, and answers or has reported in the last seconds.
  bool IsRunning(StoreId store);
  /// The store that has this process's address and was not removed; invalid if there is none.
  StoreId OwnerOfAddress() const;
  /// kWrongTarget, which is final, if a new store with these settings would not meet a requirement of the cluster.
  Status CheckSettings(const SettingMap& own);
  /// kConflict, which is final, if the leader of the placement driver is prepared for a version above `version_max`.
  Status CheckVersion(uint32_t version_max);
  /// Ok if the cluster keeps every majority without the directory that `store` has had so far.
  Status CheckMayReplace(StoreId store);
  /// Whether this is the directory with which the store has registered last. False also if PD does not say.
  bool IsRegistered(StoreLife life);
  /// The owner's id if it may be replaced, and a new one if the address has no owner.
  Result<StoreId> ChooseId();
  /// A provisional one.
  Place PlaceOf(StoreId store) const;

 private:
  Deadline Soon() const;

  const ClusterLine line_;
  const ClusterId cluster_;
  const std::string address_;
  PdClient pd_;
  PdOverview overview_;
  std::vector<Member> members_;
};

}  // namespace orrery::joining
