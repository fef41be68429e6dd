// The placement driver's leader as the witness of the cluster's history.

#include "pd/keyspaces.h"
#include "pd/service/pd_leader.h"
#include "pd/timeline.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery {

void PdLeader::BeginEra(const PdState& state) {
  // The same term comes again after directories were put back, so the id must not follow from the state.
  era_ = {.id = runtime_.random.Split("era").Split(leadership_->term().value()).NextU64() | 1,
          .begins_ms = state.timestamps_below_ms()};
  cold_start_ms_ = ColdStartMs(state, CalendarMs(), runtime_.clock.Now() - started_);
}

Status PdLeader::RecordEra() {
  return Decide([this](const PdState& state) { return DecideEra(state, era_, cold_start_ms_); }, Basis::kLocalState);
}

Result<MomentVerdict> PdLeader::JudgeMoment(const Moment& moment, Deadline deadline) {
  while (true) {
    // This also confirms the leadership, so the state is current.
    ORRERY_ASSIGN_OR_RETURN(const Timestamp now, Timestamps(1, deadline));
    const PdState& state = state_of_();
    const std::vector<Era>& eras = state.timeline().eras;
    const bool has_eras = Has(state.version(), Feature::kHistories);
    if (has_eras && (eras.empty() || eras.back().id != era_.id)) {
      ORRERY_RETURN_IF_ERROR(RecordEra());
      continue;
    }
    const bool is_contained = ContainsMoment(state, moment);
    if (!is_contained) ORRERY_PROBE(runtime_.probes, "pd.moment.foreign");
    return MomentVerdict{.is_contained = static_cast<uint8_t>(is_contained),
                         .is_keyspace_deleted = static_cast<uint8_t>(IsKeyspaceDeleted(state, moment.keyspace.id)),
                         .now = now,
                         .era = has_eras ? era_.id : 0};
  }
}

Status PdLeader::SkipRevisions(Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, Timestamps(1, deadline));
  return Decide([this, now](const PdState& state) { return DecideEra(state, era_, PhysicalMs(now)); });
}

Result<KeyspaceLives> PdLeader::ListKeyspaceLives(Timestamp since) const {
  if (!leads()) return NotLeading();
  KeyspaceLives lives = KeyspaceLivesSince(state_of_(), since);
  // Whoever still asks this takes every unlisted number below the highest one for that of a deleted keyspace.
  const bool misleads = Has(state_of_().version(), Feature::kOwnedKeyspaces) &&
                        UsedKeyspaceNumbers(state_of_()).size() < lives.numbers_below;
  ORRERY_RETURN_IF_ERROR(ConfirmLeadership());
  if (!misleads) return lives;
  return Status(StatusCode::kInvalidArgument,
                "this cluster draws the numbers of its keyspaces at random, so backups by release 0.4.0 could lose "
                "rows: use the program of the cluster's release");
}

Result<KeyspaceHistory> PdLeader::ListKeyspaceHistory(Timestamp since) const {
  if (!leads()) return NotLeading();
  const PdState& state = state_of_();
  const bool is_owned = Has(state.version(), Feature::kOwnedKeyspaces);
  KeyspaceHistory history{.lives = KeyspaceLivesSince(state, since).lives, .deleted = {}};
  for (const uint32_t id : UsedKeyspaceNumbers(state)) {
    if (IsKeyspaceDeleted(state, id)) history.deleted.push_back(id);
  }
  ORRERY_RETURN_IF_ERROR(ConfirmLeadership());
  if (is_owned) return history;
  return Status(StatusCode::kVersionMismatch, "the history of keyspaces needs cluster version 5");
}

}  // namespace orrery
