#include "client/history_witness.h"

#include <fmt/core.h>

#include "client/pd_client.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/base/utc_text.h"
#include "runtime/clock.h"

namespace orrery {
namespace {

constexpr TunableDuration kHistoryCheckInterval("timeout.client.history_check", seconds(1), milliseconds(5));

}  // namespace

Result<Moment> CheckMoment(PdClient& pd, const Moment& moment, Deadline deadline) {
  const auto verdict = pd.Call<MomentVerdict>(PdAdminMethod::kJudgeMoment, EncodePd(moment), deadline);
  if (verdict.code() == StatusCode::kVersionMismatch && moment.era == 0) {
    ORRERY_ASSIGN_OR_RETURN(const Timestamp now, pd.GetTimestamp(deadline));
    return Moment{.at = now, .keyspace = moment.keyspace};
  }
  if (verdict.code() == StatusCode::kVersionMismatch) return verdict.status().Wrap("this needs cluster version 4");
  ORRERY_RETURN_IF_ERROR(verdict.status());
  if (verdict->is_contained == 0) {
    return Status(
        StatusCode::kCompacted,
        fmt::format("the cluster's state of {} belongs to another history: since then the cluster was founded "
                    "again, recovered, or put back to an earlier state",
                    UtcText(PhysicalMs(moment.at))));
  }
  if (verdict->is_keyspace_deleted != 0) {
    return Status(StatusCode::kNotFound, fmt::format("the keyspace with number {} was deleted", moment.keyspace.id));
  }
  return Moment{.at = verdict->now, .era = verdict->era, .keyspace = moment.keyspace};
}

Status HistoryWitness::Confirm(Deadline deadline) {
  if (pd_ == nullptr) return Status::Ok();
  while (true) {
    const Moment asked = seen_;
    ORRERY_ASSIGN_OR_RETURN(const Moment present, CheckMoment(*pd_, asked, deadline));
    // Another fiber has seen another era meanwhile, and this answer says nothing about that one.
    if (seen_.era != asked.era && seen_.era != present.era) continue;
    if (present.era != seen_.era || present.at > seen_.at) seen_ = present;
    return Status::Ok();
  }
}

Status HistoryWitness::Glance(Clock& clock, Deadline deadline) {
  const Instant now = clock.Now();
  if (now < next_check_) return Status::Ok();
  ORRERY_RETURN_IF_ERROR(Confirm(deadline));
  next_check_ = now + kHistoryCheckInterval.Get();
  return Status::Ok();
}

}  // namespace orrery
