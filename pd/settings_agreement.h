#pragma once

#include <set>
#include <string>
#include <vector>

#include "api/pd/shared_settings.h"
#include "pd/state/pd_state.h"

/// Decides which settings are the cluster's, and which processes may run with theirs
/// (docs/internals/decisions/0027-cluster-settings.md). The functions are pure, and return commands as those of
/// pd/decisions.h do. `members` are those of PD's own group, which count like the stores that were not removed.
namespace orrery {

/// Returns the values that the cluster has decided. It is empty below cluster version 5.
SettingMap ClusterSettingsOf(const PdState& state);

/// What PD makes of the settings of one process.
struct AdmissionDecision {
  PdCommand command;
  /// Ok: the process may serve. kWrongTarget: it must exit. kUnavailable: it must wait until the other stores have
  /// shown whether they made the same change. The message names the requirement and the remedy.
  Status verdict;
};
/// `applicant` has an invalid store id if it has none yet, and its origin is ignored. `serving` names the stores that
/// have reported lately.
AdmissionDecision DecideAdmission(const PdState& state, const std::vector<RegionMember>& members,
                                  const ProcessRecord& applicant, const std::set<StoreId>& serving);

/// Returns true if DecideAdmission would admit `applicant` and learn nothing. Unlike that, it does not look at all
/// stores.
bool IsAdmittedAlready(const PdState& state, const ProcessRecord& applicant);

/// Returns kUnavailable if the cluster has a requirement, and `life` has not been admitted under it.
Status CheckAdmitted(const PdState& state, StoreLife life);

/// Makes the values on which all processes agree the cluster's. Most of the time the command is empty.
PdCommand DecideAgreement(const PdState& state, const std::vector<RegionMember>& members);

/// Returns the records that accompany the change to cluster version 5: the settings of `processes`, and what they
/// agree on.
std::vector<PdRecord> FirstAgreement(const PdState& state, const std::vector<RegionMember>& members,
                                     const std::vector<ProcessRecord>& processes);

/// Returns kConflict, naming a store, unless every process has the protection `setting` or is not concerned by it.
Status CheckAllProtected(const PdState& state, const std::vector<RegionMember>& members, const SharedSetting& setting);

}  // namespace orrery
