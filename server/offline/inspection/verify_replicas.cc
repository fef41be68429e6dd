#include <fmt/core.h>

#include "raft/core/codec.h"
#include "raft/region/region_keys.h"
#include "server/offline/inspection/log_entries.h"
#include "server/offline/inspection/verify.h"

namespace orrery::inspect {
namespace {

Status Contradicts(const Replica& replica, const std::string& what) {
  return Status(StatusCode::kCorruption, "region " + ToString(replica.id) + ": " + what);
}

void VerifyRaftState(const Replica& replica, Verdict& verdict) {
  const auto expect = [&](bool holds, const std::string& otherwise) {
    if (!holds) verdict.Expect(Contradicts(replica, otherwise));
  };
  const uint64_t base = replica.log.base.value();
  const uint64_t last = replica.last_index.value();
  const uint64_t applied = replica.applied.applied.value();
  const uint64_t commit = replica.hard_state.commit.value();
  expect(applied >= base, fmt::format("the log begins at {}, but only {} is applied", base + 1, applied));
  expect(applied <= last, fmt::format("{} is applied, but the log ends at {}", applied, last));
  expect(commit <= last, fmt::format("{} is committed, but the log ends at {}", commit, last));
  expect(replica.last_term <= replica.hard_state.term,
         fmt::format("the log ends in term {}, but the stored term is {}", replica.last_term.value(),
                     replica.hard_state.term.value()));
  const RegionRecord& record = replica.record;
  expect(replica.id == kPdRegion || record.end.empty() || record.begin < record.end, "its range ends before it begins");
  verdict.Expect(record.conf.Check().Wrap("region " + ToString(replica.id)));
}

Status VerifyLog(EngineReader& engine, const Replica& replica, Verdict& verdict) {
  std::optional<Term> applied_term;
  if (replica.applied.applied == replica.log.base) applied_term = replica.log.base_term;
  ORRERY_RETURN_IF_ERROR(ForEachLogEntry(engine, replica, LogIndex(), [&](const LogEntry& entry) {
    ++verdict.log_entries;
    if (entry.index == replica.applied.applied) applied_term = entry.term;
    return true;
  }));
  if (!applied_term || *applied_term == replica.applied.term) return Status::Ok();
  return Contradicts(replica,
                     fmt::format("entry {} was applied with term {}, but has term {} in the log",
                                 replica.applied.applied.value(), replica.applied.term.value(), applied_term->value()));
}

Status VerifyStateMachine(EngineReader& engine, const Replica& replica) {
  if (replica.state != ReplicaState::kNormal) return Status::Ok();
  return replica.id == kPdRegion ? ReadPdState(engine).status() : ReadRegionTimes(engine, replica.id).status();
}

void VerifyNoOverlap(const StoreReplicas& store, Verdict& verdict) {
  const Replica* furthest = nullptr;  // Of those that begin earlier.
  for (const Replica& replica : store.replicas) {
    if (!replica.serves_rows()) continue;
    const RegionRecord& range = replica.record;
    if (furthest != nullptr && RangesOverlap(furthest->record.begin, furthest->record.end, range.begin, range.end)) {
      verdict.Expect(
          Status(StatusCode::kCorruption, ToString(replica.region()) + " overlaps " + ToString(furthest->region())));
      if (furthest->region().Covers(range.begin, range.end)) continue;
    }
    furthest = &replica;
  }
}

Status VerifyFounders(EngineReader& engine) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> founders, engine.Get(ColumnFamily::kMeta, kClusterRecordKey));
  return founders ? raft::DecodeConfState(*founders).status().Wrap("the cluster record") : Status::Ok();
}

}  // namespace

void VerifyReplicas(EngineReader& engine, const StoreReplicas& store, Verdict& verdict) {
  verdict.Expect(VerifyFounders(engine));
  for (const Replica& replica : store.replicas) {
    ++verdict.regions;
    if (!verdict.Expect(replica.damage)) continue;
    VerifyRaftState(replica, verdict);
    verdict.Expect(VerifyLog(engine, replica, verdict));
    verdict.Expect(VerifyStateMachine(engine, replica));
    if (replica.state != ReplicaState::kInstalling) continue;
    verdict.warnings.push_back(
        {.message = "region " + ToString(replica.id) +
                    " was installing a snapshot, which the next start finishes; its rows are not checked"});
  }
  VerifyNoOverlap(store, verdict);
}

}  // namespace orrery::inspect
