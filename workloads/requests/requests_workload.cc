#include "workloads/requests/requests_workload.h"

#include <fmt/core.h>

#include "workloads/requests/admin_requests.h"

namespace orrery {
namespace {

constexpr OperationKind kRequestsMix[] = {OperationKind::kTransact, OperationKind::kTransact, OperationKind::kTransact,
                                          OperationKind::kTransact, OperationKind::kPut,      OperationKind::kPut,
                                          OperationKind::kInspect};
constexpr int kAdminRequestsPerOperation = 4;
constexpr double kOwnRegionShare = 0.04;
/// The upper half of the keyspaces is for episodes, in one block for each of a few key prefixes.
constexpr uint32_t kFirstEpisodeKeyspace = uint32_t{1} << 23;
constexpr uint32_t kKeyspacesPerBlock = uint32_t{1} << 16;
constexpr uint32_t kKeyspaceBlocks = 127;

}  // namespace

Operation RequestsWorkload::Draw(uint32_t /*client*/, Random random) const {
  return DrawFrom(kRequestsMix, random);
}

EpisodeArea RequestsWorkload::DrawArea(Step& step) const {
  const uint64_t number = step.operation.ordinal * options().clients + step.client.index;
  EpisodeArea area{.mode = step.operation.kind == OperationKind::kPut ? KeyMode::kRaw : KeyMode::kTransactional,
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
    const EpisodePlan plan{.area = DrawArea(step),
                           .requests = static_cast<uint32_t>(step.draw.Between(8, 24)),
                           .splits = step.draw.Chance(kOwnRegionShare)};
    return episodes_.Run(step.client, plan, step.draw.Split("episode"), step.deadline);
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
