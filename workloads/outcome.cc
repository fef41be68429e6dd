#include "workloads/outcome.h"

#include <charconv>

#include "api/too_old.h"
#include "client/pd_client.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "workloads/admin/cluster_observer.h"
#include "workloads/workload.h"

namespace orrery {
namespace {

bool Mentions(const Status& status, std::string_view words) {
  return status.message().find(words) != std::string_view::npos;
}

/// Some protocols pass the code on only as text.
bool SaysNoSpace(const Status& status) {
  return status.code() == StatusCode::kNoSpace || Mentions(status, StatusCodeName(StatusCode::kNoSpace));
}

/// Redis has one error for a lack of space and of memory, which RedisAnswer::Outcome reports as kTimeout.
bool SaysRedisHasNoRoom(const Status& status) {
  return status.code() == StatusCode::kTimeout && (status.message().starts_with("OOM ") || Mentions(status, ": OOM "));
}

/// The timestamp of a read that was refused as too old; zero if `status` says something else.
Timestamp RefusedReadOf(const Status& status) {
  const std::string_view words = status.message();
  const size_t end = words.find(kTooOldWords);
  if (status.code() != StatusCode::kInvalidArgument || end == std::string_view::npos) return {};
  const std::string_view digits = words.substr(0, end).substr(words.rfind(' ', end - 1) + 1);
  uint64_t at = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), at);
  return Timestamp(at);
}

void NoteRefusal(Probes& probes, RefusalCause cause) {
  switch (cause) {
    case RefusalCause::kNoSpace: ORRERY_PROBE(probes, "workload.refused.no_space"); break;
    case RefusalCause::kNoMemory: ORRERY_PROBE(probes, "workload.refused.no_memory"); break;
    case RefusalCause::kUnfinalized: ORRERY_PROBE(probes, "workload.refused.cluster_version"); break;
    case RefusalCause::kTooOld: ORRERY_PROBE(probes, "workload.refused.too_old"); break;
    case RefusalCause::kConflict: ORRERY_PROBE(probes, "workload.refused.conflict"); break;
    case RefusalCause::kRights: ORRERY_PROBE(probes, "workload.refused.rights"); break;
    case RefusalCause::kGone: ORRERY_PROBE(probes, "workload.refused.gone"); break;
    case RefusalCause::kRegionBorder: ORRERY_PROBE(probes, "workload.refused.region_border"); break;
  }
}

uint64_t WorkloadStats::*CounterOf(OperationOutcome::Kind kind) {
  switch (kind) {
    case OperationOutcome::Kind::kAcknowledged: return &WorkloadStats::acknowledged;
    case OperationOutcome::Kind::kRefused: return &WorkloadStats::refused;
    case OperationOutcome::Kind::kUnknown: return &WorkloadStats::unknown;
    case OperationOutcome::Kind::kSkipped: return &WorkloadStats::skipped;
    case OperationOutcome::Kind::kFailed:
    case OperationOutcome::Kind::kUnexplained: return &WorkloadStats::failed;
  }
  ORRERY_UNREACHABLE("kind of outcome");
}

}  // namespace

bool WorkloadClient::LacksSpace(const Status& status) const {
  if (!SaysNoSpace(status)) return false;
  // A session repeats its refusal to every later attempt at that write. OperationBound has judged the first one.
  const bool is_repeated = status.message().find("when this write first arrived") != std::string_view::npos;
  return observer == nullptr || (is_repeated ? observer->WasSpaceLow() : observer->IsSpaceLow());
}

Status WorkloadClient::Explain(RefusalCause cause, Status refusal) {
  ORRERY_ASSERT(!refusal.ok());
  explained.emplace(refusal, OperationOutcome::Refused(cause));
  return refusal;
}

Status WorkloadClient::Skip(std::string why) {
  Status skipped(StatusCode::kCancelled, std::move(why));
  explained.emplace(skipped, OperationOutcome::Skipped());
  return skipped;
}

Status WorkloadClient::ExplainIfTooOld(Status status, Deadline deadline) {
  const Timestamp read = RefusedReadOf(status);
  if (read == Timestamp() || pd == nullptr) return status;
  const Result<Timestamp> now = pd->GetTimestamp(deadline);
  if (!now.ok()) return AsFailure(now.status());
  if (PhysicalMs(*now) < PhysicalMs(read) + static_cast<uint64_t>(retention / milliseconds(1))) return status;
  return Explain(RefusalCause::kTooOld, std::move(status));
}

OperationOutcome WorkloadClient::OutcomeOf(const Status& status) const {
  if (status.ok()) return OperationOutcome::Acknowledged();
  if (explained && explained->first == status) return explained->second;
  const StatusCode code = status.code();
  if (code == StatusCode::kUnknownOutcome) return OperationOutcome::Unknown();
  // Outside the simulator no cause can be seen, so no refusal can be held against the cluster.
  const bool is_real = observer == nullptr;
  if (SaysRedisHasNoRoom(status)) {
    if (is_real || observer->IsSpaceLow()) return OperationOutcome::Refused(RefusalCause::kNoSpace);
    if (!observer->WasMemoryShort()) return OperationOutcome::Unexplained(status);
    // The shortage may be long over. After the safety phase, OperationBound demands that writes succeed.
    const bool is_calm = observer->LongestCalm(seconds(1)) >= seconds(1);
    return is_calm ? OperationOutcome::Failed() : OperationOutcome::Refused(RefusalCause::kNoMemory);
  }
  // Clients retry these, overload included, until their deadline. OperationBound demands a success in the end.
  if (IsRetryable(code) || code == StatusCode::kClosed) return OperationOutcome::Failed();
  if (LacksSpace(status)) return OperationOutcome::Refused(RefusalCause::kNoSpace);
  if (code == StatusCode::kVersionMismatch) {
    if (is_real || !observer->configuration().finalized) return OperationOutcome::Refused(RefusalCause::kUnfinalized);
    return OperationOutcome::Unexplained(status.Wrap("a finalized cluster asks for an upgrade"));
  }
  return is_real ? OperationOutcome::Failed() : OperationOutcome::Unexplained(status);
}

void OutcomeTally::Count(WorkloadClient& client, const Status& status) {
  Count(client, client.OutcomeOf(status));
}

void OutcomeTally::Count(WorkloadClient& client, const OperationOutcome& outcome) {
  client.explained.reset();
  if (unexplained_.ok()) unexplained_ = outcome.status();
  if (client.steps == 0) return;  // A final read must not pass for a success of the workload.
  if (outcome.kind() == OperationOutcome::Kind::kRefused) NoteRefusal(client.runtime.probes, outcome.cause());
  uint64_t WorkloadStats::*const counter = CounterOf(outcome.kind());
  ++(stats_.*counter);
  ++(client.stats.*counter);
}

}  // namespace orrery
