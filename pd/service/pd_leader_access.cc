// The placement driver's leader as the keeper of users and roles.

#include "api/access/access_policy.h"
#include "pd/access_decisions.h"
#include "pd/service/pd_leader.h"
#include "runtime/audit_component.h"
#include "runtime/base/probe.h"
#include "runtime/log.h"
#include "runtime/runtime.h"

namespace orrery {

Result<accesspb::FetchResponse> PdLeader::FetchAccess(const accesspb::FetchRequest& known) const {
  if (!leads()) return NotLeading();
  const PdState& state = state_of_();
  accesspb::FetchResponse response;
  if (known.has_snapshot() && known.revision() == state.access().revision &&
      known.keyspaces() == state.keyspaces().size()) {
    return response;
  }
  ORRERY_ASSIGN_OR_RETURN(*response.mutable_snapshot(), AccessSnapshotOf(state));
  response.mutable_snapshot()->set_cluster(facts_.cluster.value());
  // A deposed leader would give a new store rights that were revoked.
  ORRERY_RETURN_IF_ERROR(ConfirmLeadership());
  return response;
}

Result<accesspb::ChangeResponse> PdLeader::ChangeAccess(const accesspb::ChangeRequest& request,
                                                        const std::string& caller) {
  accesspb::ChangeResponse response;
  bool proposed = false;
  const Status status = Decide([&](const PdState& state) {
    Result<PdCommand> command = DecideAccess(state, request, response);
    proposed = command.ok() && !command->records.empty();
    return command;
  });
  if (proposed || (!status.ok() && !IsRetryable(status.code()))) {
    const std::string outcome = status.ok() ? fmt::format("revision {}", response.revision()) : status.ToString();
    runtime_.log.Write(LogLevel::kInfo, kAuditComponent,
                       fmt::format("{}: {}: {}", caller, ChangeText(request.change()), outcome));
  }
  ORRERY_RETURN_IF_ERROR(status);
  if (proposed) ORRERY_PROBE(runtime_.probes, "pd.access.changed");
  return response;
}

}  // namespace orrery
