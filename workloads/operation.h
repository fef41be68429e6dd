#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "runtime/base/time.h"

namespace orrery {

/// What a client of a workload does in one step.
enum class OperationKind : uint8_t {
  kGet,        ///< register: with `detail` further keys behind it.
  kPut,        ///< register: `detail` / 10 further keys behind it; `detail` % 10 seconds to live, 0: for ever.
  kDelete,     ///< register: with `detail` further keys behind it, as a range.
  kSwap,       ///< Compare-and-swap from what this client last knew of the key; `detail` seconds to live.
  kAdd,        ///< set: put an element of its own.
  kReadAll,    ///< set: scan all of it, `detail` rows a page.
  kIncrement,  ///< counter: read, then compare-and-swap to one more.
  kWriteGroup,
  kReadGroup,       ///< batch: `detail` 1 scans backwards.
  kTakeTimestamps,  ///< timestamps: `detail` at the same moment.
  kTakeIds,         ///< timestamps: `detail` in a row.
  kTransfer,        ///< bank: from one account to another. `detail` here and below: TransactionalWorkload.
  kReadAccounts,    ///< bank: all of them.
  kTransact,        ///< Reads and writes of a few keys from `key` on.
  kSwitch,          ///< on-call: one of the pair's members comes or goes.
  kClaim,           ///< claim: insert a row that others want to insert, too.
  kRemember,        ///< reread: read all at a new timestamp.
  kRecall,          ///< reread: read all again at an old one.
  kImport,          ///< index: write a record and its entries.
  kLookUp,          ///< index: read a record by its entries, and them by it.
  // Workloads that send protocol requests themselves (LedgerWorkload). `detail` is a seed.
  kResend,         ///< overtaken: send a copy of an old request.
  kSuspend,        ///< overtaken: begin a transaction and leave it open.
  kResume,         ///< overtaken: finish such a transaction.
  kReadReplica,    ///< foreign: read at a follower, as a replica read or a stale read.
  kReadLatest,     ///< foreign: read at the greatest timestamp.
  kReadCommitted,  ///< foreign: read at the isolation level RC.
  kAssert,         ///< foreign: prewrite with an assertion.
  kCleanUp,        ///< foreign: Cleanup of an open or committed transaction.
  kResolve,        ///< foreign: end two transactions with one ResolveLock.
  // Administrative workloads (workloads/admin). `detail` is a seed.
  kHold,     ///< safe-points: register, renew or drop a service safe point.
  kAdvance,  ///< safe-points: ask to raise the cluster's safe point.
  kInspect,  ///< Read the safe point, the topology or the key limits.
  kLocate,   ///< routing: look up one region.
  kSplit,    ///< routing: split a region at a key.
  kScatter,  ///< routing: scatter a region.
  kLimit,    ///< key-limits: set limits, and remove the oldest.
  kBackUp,   ///< backup: the operator's next step in backing up and restoring.
  kStep,     ///< A workload of a module: one call of its Run. `detail` is a seed.
};
/// False if it only reads.
bool ChangesState(OperationKind kind);
std::string_view OperationKindName(OperationKind kind);
std::optional<OperationKind> OperationKindByName(std::string_view name);
/// What the clients of a workload do; empty for one that does not exist.
std::vector<OperationKind> OperationKindsOf(std::string_view workload);

/// One operation, drawn. What it writes is a function of (client, ordinal): ValueNumber(). Leaving one out changes no
/// other.
struct Operation {
  uint64_t ordinal = 1;  ///< From 1, per client; stable.
  OperationKind kind = OperationKind::kGet;
  uint64_t key = 0;     ///< Register, counter or group; 0 for a set.
  uint64_t detail = 0;  ///< See the kinds; 0 elsewhere.

  bool operator==(const Operation&) const = default;
};

/// An operation of one client and when it may begin.
struct OperationEntry {
  uint32_t client = 0;
  /// Earliest, on the client's own clock since it began to work: the beginning of the safety phase.
  Duration start{};
  Operation operation;

  bool operator==(const OperationEntry&) const = default;
};

/// The number that an operation writes: no other operation of the workload writes it.
constexpr uint64_t ValueNumber(uint32_t client, uint64_t ordinal) {
  return (ordinal << 10) | client;
}

}  // namespace orrery
