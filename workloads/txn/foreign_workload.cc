#include "workloads/txn/foreign_workload.h"

#include "runtime/base/probe.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr OperationKind kForeignMix[] = {
    OperationKind::kPut,         OperationKind::kPut,           OperationKind::kPut,         OperationKind::kPut,
    OperationKind::kReadReplica, OperationKind::kReadReplica,   OperationKind::kReadReplica, OperationKind::kReadLatest,
    OperationKind::kReadLatest,  OperationKind::kReadCommitted, OperationKind::kAssert,      OperationKind::kCleanUp,
    OperationKind::kResolve,     OperationKind::kDelete,        OperationKind::kClaim};
constexpr uint32_t kForeignEpisodeRequests = 6;
constexpr uint64_t kStalenessMaxMs = 1000;

}  // namespace

Operation ForeignWorkload::Draw(uint32_t, Random random) const {
  return DrawFrom(kForeignMix, random);
}

Status ForeignWorkload::Perform(Step& step) {
  ProtocolClient protocol(step.client, Keyspace(), step.deadline, nullptr);
  switch (step.operation.kind) {
    case OperationKind::kPut: return Write(protocol, step, SharedKeys(step, 1 + step.draw.Below(3)));
    case OperationKind::kReadReplica: return ReadReplica(protocol, step);
    case OperationKind::kReadLatest: return ReadLatest(protocol, step);
    case OperationKind::kReadCommitted: return ReadCommitted(protocol, step);
    case OperationKind::kAssert: return Generate(step, StoreMethod::kKvPrewrite);
    case OperationKind::kCleanUp: return Generate(step, StoreMethod::kKvCleanup);
    case OperationKind::kResolve: return Generate(step, StoreMethod::kKvResolveLock);
    case OperationKind::kDelete: return Generate(step, StoreMethod::kKvDeleteRange);
    case OperationKind::kClaim: return Generate(step, StoreMethod::kKvPessimisticLock);
    default: ORRERY_UNREACHABLE(OperationKindName(step.operation.kind));
  }
}

Status ForeignWorkload::ReadReplica(ProtocolClient& protocol, Step& step) {
  ProtocolRead how{.shape = DrawShape(step.draw)};
  how.replica = step.draw.NextU64();
  how.stale = step.draw.Chance(0.3);
  const uint64_t age_ms = step.draw.Below(kStalenessMaxMs);
  const auto choose = [&](Timestamp now) { return how.stale ? MakeTimestamp(PhysicalMs(now) - age_ms, 0) : now; };
  ORRERY_RETURN_IF_ERROR(Read(protocol, SharedKeys(step, 8), how, choose).status());
  if (how.stale) {
    ORRERY_PROBE(step.client.runtime.probes, "workload.foreign.stale_read");
  } else {
    ORRERY_PROBE(step.client.runtime.probes, "workload.foreign.replica_read");
  }
  return Status::Ok();
}

Status ForeignWorkload::ReadLatest(ProtocolClient& protocol, Step& step) {
  const auto greatest = [](Timestamp) { return Timestamp(UINT64_MAX); };
  ORRERY_RETURN_IF_ERROR(Read(protocol, SharedKeys(step, 3), {.shape = ProtocolRead::Shape::kGet}, greatest).status());
  ORRERY_PROBE(step.client.runtime.probes, "workload.foreign.latest_read");
  return Status::Ok();
}

Status ForeignWorkload::ReadCommitted(ProtocolClient& protocol, Step& step) {
  const ProtocolRead how{.shape = DrawShape(step.draw), .read_committed = true};
  ORRERY_RETURN_IF_ERROR(ReadNow(protocol, SharedKeys(step, 8), how).status());
  ORRERY_PROBE(step.client.runtime.probes, "workload.foreign.read_committed");
  return Status::Ok();
}

Status ForeignWorkload::Generate(Step& step, StoreMethod focus) {
  const Bytes prefix = options().key_prefix + kGeneratedKeyPrefix + "foreign/" + std::to_string(step.number()) + "/";
  const EpisodePlan plan{.area = {.prefix = prefix},
                         .requests = kForeignEpisodeRequests,
                         .focus = focus,
                         .independent_locks = step.client.observer == nullptr};
  return episodes_.Run(step.client, plan, step.draw, step.deadline);
}

Status ForeignWorkload::Finish(WorkloadClient& client, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(episodes_.Finish(client, deadline));
  return LedgerWorkload::Finish(client, deadline);
}

}  // namespace orrery
