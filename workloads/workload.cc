#include "workloads/workload.h"

#include <algorithm>

#include "client/transaction.h"
#include "runtime/base/check_range.h"

namespace orrery {

Status WorkloadOptions::Validate() const {
  ORRERY_RETURN_IF_ERROR(CheckRange<uint32_t>("clients", clients, 1, 1000));
  ORRERY_RETURN_IF_ERROR(CheckRange<uint32_t>("keys", keys, 1, 10000));
  ORRERY_RETURN_IF_ERROR(CheckRange<uint32_t>("value_bytes", value_bytes, 16, 1u << 20));
  ORRERY_RETURN_IF_ERROR(CheckRange<size_t>("bytes of key_prefix", key_prefix.size(), 0, 64));
  return CheckRange<int64_t>("operation_timeout (ns)", operation_timeout.count(), 1000000, 3600ll * 1000000000);
}

void Workload::Step(WorkloadClient& client) {
  const uint64_t ordinal = ++client.steps;
  Operation operation = Draw(client.index, client.random.Split(ordinal));
  operation.ordinal = ordinal;
  Run(client, operation);
}

LawReport Workload::Judge() {
  LawReport report = JudgeOperations();
  const Status& unexplained = outcomes_.unexplained();
  if (report.verdict == LawReport::Verdict::kBroken || unexplained.ok()) return report;
  return LawReport::Broken("unexplained-refusal", "nothing explains the answer " + unexplained.ToString(),
                           std::string(StatusCodeName(unexplained.code())));
}

}  // namespace orrery
