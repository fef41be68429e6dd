#include "workloads/requests/requests_workload.h"

#include <fmt/core.h>

#include "workloads/requests/admin_requests.h"

namespace orrery {
namespace {

constexpr OperationKind kRequestsMix[] = {OperationKind::kTransact, OperationKind::kTransact, OperationKind::kTransact,
                                          OperationKind::kTransact, OperationKind::kPut,      OperationKind::kPut,
                                          OperationKind::kInspect};
constexpr int kAdminRequestsPerOperation = 4;
/// Such an episode takes as long as a dozen others.
constexpr double kExpiringEpisodeShare = 0.04;
constexpr Duration kExpiryPauses = seconds(3);
/// Such an episode costs as much CPU as hundreds of others.
constexpr double kLargeEpisodeShare = 0.001;
constexpr uint32_t kLargeEpisodeRequests = 8;
constexpr double kOwnRegionShare = 0.04;
/// The upper half of the keyspaces is for episodes, in one block for each of a few key prefixes.
constexpr uint32_t kFirstEpisodeKeyspace = uint32_t{1} << 23;
constexpr uint32_t kKeyspacesPerBlock = uint32_t{1} << 16;
constexpr uint32_t kKeyspaceBlocks = 127;

}  // namespace

Operation RequestsWorkload::Draw(uint32_t /*client*/, Random random) const {
  Operation operation = DrawFrom(kRequestsMix, random);
  if (random.Chance(kExpiringEpisodeShare)) operation.kind = OperationKind::kHold;
  if (random.Chance(kLargeEpisodeShare)) operation.kind = OperationKind::kImport;
  return operation;
}

EpisodeArea RequestsWorkload::DrawArea(Step& step) const {
  const uint64_t number = step.operation.ordinal * options().clients + step.client.index;
  const OperationKind kind = step.operation.kind;
  const bool is_raw = kind == OperationKind::kImport ? step.draw.Chance(0.5) : kind != OperationKind::kTransact;
  EpisodeArea area{.mode = is_raw ? KeyMode::kRaw : KeyMode::kTransactional,
                   .v2 = step.draw.Chance(0.6),
                   .prefix = fmt::format("{}{}{}/", options().key_prefix, kGeneratedKeyPrefix, number)};
  if (area.v2 && step.draw.Chance(0.7) && number < kKeyspacesPerBlock) {
    const uint64_t block = Hash64(options().key_prefix) % kKeyspaceBlocks;
    area.keyspace.id = static_cast<uint32_t>(kFirstEpisodeKeyspace + block * kKeyspacesPerBlock + number);
  }
  return area;
}

Status RequestsWorkload::Perform(Step& step) {
  if (step.operation.kind != OperationKind::kInspect) {
    EpisodePlan plan{.area = DrawArea(step),
                     .requests = static_cast<uint32_t>(step.draw.Between(8, 24)),
                     .splits = step.draw.Chance(kOwnRegionShare)};
    if (step.operation.kind == OperationKind::kHold && step.client.cluster_time != nullptr) {
      plan.expiry_pauses = kExpiryPauses;
    }
    plan.has_large_value = step.operation.kind == OperationKind::kImport;
    if (plan.has_large_value) plan.requests = kLargeEpisodeRequests;
    // An episode starts requests only in the first half of its time.
    const Deadline deadline = Deadline::After(step.deadline.at(), plan.expiry_pauses);
    return episodes_.Run(step.client, plan, step.draw.Split("episode"), deadline);
  }
  // One answer is enough: some requests go to a single store, which may be down.
  Status best(StatusCode::kTimeout, "no administrative request was answered");
  for (int i = 0; i < kAdminRequestsPerOperation; ++i) {
    const RpcMethod method = DrawOneOf(step.draw, GeneratedAdminMethods());
    const Status status = SendAdminRequest(step.client, method, step.draw.Split(step.draw.NextU64()), step.deadline);
    if (status.code() == StatusCode::kCorruption) return status;
    if (!best.ok()) best = status;
  }
  return best;
}

Status RequestsWorkload::CheckFinalState(Step& step) {
  return episodes_.Finish(step.client, step.deadline);
}

}  // namespace orrery
