#pragma once

#include "api/pd/shared_settings.h"
#include "api/region.h"
#include "runtime/base/time.h"

namespace orrery {

class PdClient;
struct Runtime;
struct StoreConfig;

/// What PD says about the settings of a process.
struct AdmissionAnswer {
  /// As AdmissionDecision::verdict (pd/settings_agreement.h). It is Ok if PD's leader runs release 0.4.0 or an earlier
  /// one, because the cluster then has no requirements.
  Status verdict;
  SettingMap cluster = {};  ///< The values that the cluster has decided.
};

/// Asks PD whether a process may run with the settings `own`. With an invalid `self`, as for a process without a data
/// directory, PD records nothing. Returns the errors of PdClient. Suspends.
Result<AdmissionAnswer> AskForAdmission(PdClient& pd, StoreLife self, const SettingMap& own, Deadline deadline);

/// Returns kWrongTarget if a member of PD says at once that a new store with `config` would be refused, so that no
/// directory is made for it. Otherwise the store's SettingsKeeper asks later. `client` has a client's id and no
/// RpcTransport, and knows the members' addresses. Suspends for at most half a second.
Status CheckNewStoreSettings(Runtime& client, const StoreConfig& config);

}  // namespace orrery
