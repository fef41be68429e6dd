#include "workloads/operation.h"

#include <array>
#include <utility>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

constexpr std::array<std::pair<OperationKind, std::string_view>, 38> kNames = {{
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
    {OperationKind::kStep, "step"},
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

}  // namespace orrery
