#include "workloads/operation.h"

#include <array>
#include <utility>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

constexpr std::array<std::pair<OperationKind, std::string_view>, 37> kNames = {{
    {OperationKind::kGet, "get"},
    {OperationKind::kPut, "put"},
    {OperationKind::kDelete, "delete"},
    {OperationKind::kSwap, "swap"},
    {OperationKind::kAdd, "add"},
    {OperationKind::kReadAll, "read_all"},
    {OperationKind::kIncrement, "increment"},
    {OperationKind::kWriteGroup, "write_group"},
    {OperationKind::kReadGroup, "read_group"},
    {OperationKind::kTakeTimestamps, "take_timestamps"},
    {OperationKind::kTakeIds, "take_ids"},
    {OperationKind::kTransfer, "transfer"},
    {OperationKind::kReadAccounts, "read_accounts"},
    {OperationKind::kTransact, "transact"},
    {OperationKind::kSwitch, "switch"},
    {OperationKind::kClaim, "claim"},
    {OperationKind::kRemember, "remember"},
    {OperationKind::kRecall, "recall"},
    {OperationKind::kImport, "import"},
    {OperationKind::kLookUp, "look_up"},
    {OperationKind::kResend, "resend"},
    {OperationKind::kSuspend, "suspend"},
    {OperationKind::kResume, "resume"},
    {OperationKind::kReadReplica, "read_replica"},
    {OperationKind::kReadLatest, "read_latest"},
    {OperationKind::kReadCommitted, "read_committed"},
    {OperationKind::kAssert, "assert"},
    {OperationKind::kCleanUp, "clean_up"},
    {OperationKind::kResolve, "resolve"},
    {OperationKind::kHold, "hold"},
    {OperationKind::kAdvance, "advance"},
    {OperationKind::kInspect, "inspect"},
    {OperationKind::kLocate, "locate"},
    {OperationKind::kSplit, "split"},
    {OperationKind::kScatter, "scatter"},
    {OperationKind::kLimit, "limit"},
    {OperationKind::kBackUp, "back-up"},
}};

}  // namespace

bool ChangesState(OperationKind kind) {
  switch (kind) {
    case OperationKind::kGet:
    case OperationKind::kReadAll:
    case OperationKind::kReadGroup:
    case OperationKind::kTakeTimestamps:
    case OperationKind::kTakeIds:
    case OperationKind::kReadAccounts:
    case OperationKind::kRemember:
    case OperationKind::kRecall:
    case OperationKind::kReadReplica:
    case OperationKind::kReadLatest:
    case OperationKind::kReadCommitted:
    case OperationKind::kInspect:
    case OperationKind::kLocate:
    case OperationKind::kLookUp: return false;
    default: return true;
  }
}

std::string_view OperationKindName(OperationKind kind) {
  const auto& [known, name] = kNames.at(static_cast<size_t>(kind));
  ORRERY_ASSERT(known == kind);
  return name;
}

std::optional<OperationKind> OperationKindByName(std::string_view name) {
  for (const auto& [kind, known] : kNames) {
    if (known == name) return kind;
  }
  return std::nullopt;
}

std::vector<OperationKind> OperationKindsOf(std::string_view workload) {
  if (workload == "register") {
    return {OperationKind::kGet, OperationKind::kPut, OperationKind::kDelete, OperationKind::kSwap};
  }
  if (workload == "set") return {OperationKind::kAdd, OperationKind::kReadAll};
  if (workload == "counter") return {OperationKind::kIncrement};
  if (workload == "batch") return {OperationKind::kWriteGroup, OperationKind::kReadGroup};
  if (workload == "timestamps") return {OperationKind::kTakeTimestamps, OperationKind::kTakeIds};
  if (workload == "bank") return {OperationKind::kTransfer, OperationKind::kReadAccounts};
  if (workload == "append" || workload == "append-locked" || workload == "cells") return {OperationKind::kTransact};
  if (workload == "abandon" || workload == "hot-lock") return {OperationKind::kTransact};
  if (workload == "on-call") return {OperationKind::kSwitch};
  if (workload == "claim") return {OperationKind::kClaim};
  if (workload == "reread") return {OperationKind::kPut, OperationKind::kRemember, OperationKind::kRecall};
  if (workload == "index") return {OperationKind::kImport, OperationKind::kLookUp};
  if (workload == "bulk") return {OperationKind::kGet, OperationKind::kWriteGroup, OperationKind::kReadGroup};
  if (workload == "feed")
    return {OperationKind::kReadAll, OperationKind::kBackUp, OperationKind::kPut, OperationKind::kAdd,
            OperationKind::kDelete};
  if (workload == "backup") return {OperationKind::kBackUp, OperationKind::kPut, OperationKind::kAdd};
  if (workload == "keyspaces") return {OperationKind::kPut, OperationKind::kGet};
  if (workload == "overtaken") {
    return {OperationKind::kPut, OperationKind::kRecall, OperationKind::kResend, OperationKind::kSuspend,
            OperationKind::kResume};
  }
  if (workload == "foreign") {
    return {OperationKind::kPut,           OperationKind::kReadReplica, OperationKind::kReadLatest,
            OperationKind::kReadCommitted, OperationKind::kAssert,      OperationKind::kCleanUp,
            OperationKind::kResolve,       OperationKind::kDelete,      OperationKind::kClaim};
  }
  if (workload == "requests") return {OperationKind::kTransact, OperationKind::kPut, OperationKind::kInspect};
  if (workload == "stepwise") return {OperationKind::kTransact};
  if (workload == "safe-points") {
    return {OperationKind::kInspect, OperationKind::kPut, OperationKind::kRecall, OperationKind::kHold,
            OperationKind::kAdvance};
  }
  if (workload == "routing") {
    return {OperationKind::kLocate, OperationKind::kReadAll, OperationKind::kSplit, OperationKind::kScatter};
  }
  if (workload == "metadata") {
    return {OperationKind::kInspect, OperationKind::kLookUp, OperationKind::kDelete, OperationKind::kTakeIds,
            OperationKind::kAdd};
  }
  if (workload == "key-limits") return {OperationKind::kInspect, OperationKind::kLimit, OperationKind::kPut};
  if (workload == "access") {
    return {OperationKind::kSwitch, OperationKind::kSuspend,    OperationKind::kReadAll,   OperationKind::kGet,
            OperationKind::kPut,    OperationKind::kTransact,   OperationKind::kReadGroup, OperationKind::kResolve,
            OperationKind::kAdd,    OperationKind::kInspect,    OperationKind::kAdvance,   OperationKind::kLookUp,
            OperationKind::kImport, OperationKind::kWriteGroup, OperationKind::kHold};
  }
  if (workload == "settings") return {OperationKind::kInspect, OperationKind::kPut};
  if (workload == "etcd") {
    return {OperationKind::kGet,     OperationKind::kRecall,  OperationKind::kPut,
            OperationKind::kDelete,  OperationKind::kSwap,    OperationKind::kHold,
            OperationKind::kReadAll, OperationKind::kInspect, OperationKind::kBackUp};
  }
  if (workload == "shards") return {OperationKind::kScatter};
  if (workload == "upgrade") return {OperationKind::kInspect, OperationKind::kAdvance};
  if (workload == "sql" || workload == "sql-types") return {OperationKind::kPut, OperationKind::kReadAll};
  if (workload == "redis") {
    return {OperationKind::kIncrement, OperationKind::kClaim,    OperationKind::kAdd,        OperationKind::kDelete,
            OperationKind::kPut,       OperationKind::kReadAll,  OperationKind::kWriteGroup, OperationKind::kReadGroup,
            OperationKind::kSwitch,    OperationKind::kTransact, OperationKind::kSwap,       OperationKind::kResume,
            OperationKind::kResend,    OperationKind::kImport,   OperationKind::kAssert,     OperationKind::kResolve,
            OperationKind::kTransfer,  OperationKind::kHold,     OperationKind::kReadLatest, OperationKind::kCleanUp,
            OperationKind::kRemember};
  }
  return {};
}

}  // namespace orrery
