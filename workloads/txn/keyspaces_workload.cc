#include "workloads/txn/keyspaces_workload.h"

#include <iterator>

#include "runtime/base/probe.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// Far from those that tenants get.
constexpr Keyspace kSharedKeyspaces[] = {{0}, {kKeyspaceMax - 5}, {kKeyspaceMax - 4}};
constexpr OperationKind kKeyspacesMix[] = {OperationKind::kPut, OperationKind::kGet};

}  // namespace

Operation KeyspacesWorkload::Draw(uint32_t, Random random) const {
  return DrawFrom(kKeyspacesMix, random);
}

Status KeyspacesWorkload::Perform(Step& step) {
  const Keyspace keyspace = kSharedKeyspaces[step.draw.Below(std::size(kSharedKeyspaces))];
  ProtocolClient protocol(step.client, keyspace, step.deadline, nullptr);
  if (step.operation.kind == OperationKind::kPut)
    return Write(protocol, step, SharedKeys(step, 1 + step.draw.Below(3)));
  ORRERY_ASSERT(step.operation.kind == OperationKind::kGet);
  ORRERY_ASSIGN_OR_RETURN(const ProtocolClient::Rows rows,
                          ReadNow(protocol, SharedKeys(step, 8), {.shape = DrawShape(step.draw)}));
  if (keyspace != Keyspace() && !rows.empty()) ORRERY_PROBE(step.client.runtime.probes, "workload.keyspaces.read");
  return Status::Ok();
}

}  // namespace orrery
