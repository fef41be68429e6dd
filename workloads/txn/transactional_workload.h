#pragma once

#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "client/transaction.h"
#include "runtime/base/function_ref.h"
#include "workloads/recording_workload.h"
#include "workloads/txn/abort_audit.h"
#include "workloads/txn/version_ledger.h"

namespace orrery {

/// What workloads of transactions have in common: how one is run and recorded, by clients of whom some are hostile. An
/// operation's `detail` is a seed: it decides how its transaction goes about its work (pessimistic or not, async or
/// one-phase commit or neither, patient or not), and whether its client dies on the way. 0 is the usual way.
class TransactionalWorkload : public RecordingWorkload {
 public:
  using RecordingWorkload::RecordingWorkload;

  bool needs_placement() const final { return true; }
  /// Reads the final state, then sees to it that nothing is left of the transactions but what they have written: no
  /// lock, no value without a record, and where the client awaits that, no old version.
  Status Finish(WorkloadClient& client, Deadline deadline) final;
  /// The history first, then the noted reads (VersionLedger), then whether every abort had a cause (AbortAudit).
  LawReport JudgeOperations() final;

 protected:
  using Micros = std::vector<check::MicroOp>;
  /// Reads and writes. `results` are the operation's micro-operations; the body fills in the answers.
  using Body = FunctionRef<Status(Transaction& txn, Micros& results, Deadline deadline)>;

  /// Whether its transactions lock whatever they read and then decide by. If not, they must not be pessimistic: those
  /// read as of their start, and lock as of now.
  virtual bool LocksReads() const { return true; }
  /// Whether a client runs several transactions at once. Nearly all of those are pessimistic.
  virtual bool RunsBursts() const { return false; }
  virtual Status ReadFinalState(WorkloadClient& client, Deadline deadline) = 0;
  virtual LawReport JudgeHistory() = 0;
  /// Names for the keys that an operation writes or locks. By default, those of its writes and appends.
  virtual std::vector<Bytes> Footprint(const Micros& micros) const;
  /// The keys of all `micros`.
  std::vector<Bytes> NamesOf(const Micros& micros) const;
  /// The keys that it may have written to: as many as options().keys, named after the workload.
  virtual std::vector<Bytes> Rows() const;

  /// Counts an operation that writes nothing and is not recorded. Suspends if it was refused as too old.
  void CountRead(WorkloadClient& client, const Status& status);

  // For workloads whose invariant would not notice a transaction that is lost whole, or takes effect after it failed.
  // Every write of a key whose reads are noted must be noted, too. None of these suspends.

  /// `txn`, which a Body was given, writes the value with that number (values.h), or deletes the key.
  void NoteWrite(const Transaction& txn, const Bytes& key, VersionLedger::Content content);
  /// A read of `keys` as of `at` has returned `rows`.
  void NoteRows(Timestamp at, const std::vector<Bytes>& keys, const std::map<Bytes, Bytes>& rows);
  /// Whether `txn`, which a Body was given, reads the keys that it has locked as of its start, too.
  bool IsOptimistic(const Transaction& txn) { return !drafts_[txn.start()].pessimistic; }

  /// A seed for Operation::detail.
  static uint64_t DrawDetail(Random& random) { return 1 + random.Below(uint64_t{1} << 31); }

  /// Runs `body` in a transaction, commits it and records all that as one operation. Returns how it ended. Suspends.
  Status Transact(WorkloadClient& client, uint64_t detail, Micros micros, Body body);
  /// The same, by a client that neither dies nor dawdles, until `deadline`.
  Status TransactSurely(WorkloadClient& client, Micros micros, Body body, Deadline deadline);

 private:
  struct Manner;
  /// What a Body has noted so far.
  struct Draft {
    bool pessimistic = false;
    std::map<Bytes, VersionLedger::Content> writes = {};
  };

  /// Commits, and enters the noted writes and their outcome in the ledger. Suspends.
  Result<Timestamp> CommitNoted(Transaction& txn, const Draft& draft, Deadline deadline);
  Status RunInManner(WorkloadClient& client, const Manner& manner, Micros micros, Body body, Deadline deadline);
  static Status AwaitNoLocks(WorkloadClient& client, Deadline deadline);
  Status AwaitNoLeftovers(WorkloadClient& client, Deadline deadline) const;

  AbortAudit audit_;
  VersionLedger ledger_;
  std::map<Timestamp, Draft> drafts_;  ///< By start timestamp, while the Body runs.
};

}  // namespace orrery
