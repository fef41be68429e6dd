#pragma once

#include <map>
#include <set>
#include <vector>

#include "runtime/runtime.h"
#include "workloads/boundaries.h"
#include "workloads/txn/abort_audit.h"
#include "workloads/txn/protocol_client.h"
#include "workloads/txn/version_ledger.h"

namespace orrery {

/// The base class of the workloads that send protocol requests themselves and so know every timestamp. A VersionLedger
/// checks their reads and an AbortAudit their refusals; an answer that breaks the protocol is reported as
/// "protocol-violation". An operation's `detail` is the seed of all its choices.
class LedgerWorkload : public Workload {
 public:
  explicit LedgerWorkload(WorkloadOptions options) : options_(std::move(options)) {}

  bool needs_placement() const final { return true; }
  void Run(WorkloadClient& client, const Operation& operation) final;
  /// Reads every key that was ever written.
  Status Finish(WorkloadClient& client, Deadline deadline) override;
  LawReport JudgeOperations() final;

 protected:
  /// The context of one operation in progress.
  struct Step {
    WorkloadClient& client;
    const Operation& operation;
    Random draw;
    Deadline deadline;

    uint64_t number() const { return ValueNumber(client.index, operation.ordinal); }
    Boundaries boundaries() { return Boundaries(draw, &client.runtime.probes); }
  };
  /// A transaction and its entries in the ledger and the audit.
  struct Tracked {
    ProtocolTransaction txn;
    VersionLedger::Id version = 0;
    AbortAudit::Id audit = 0;
  };
  /// Entries of kinds in a draw: a kind is as likely as it is frequent.
  using Mix = std::span<const OperationKind>;
  static constexpr double kDeleteShare = 0.2;

  /// Suspends. kCorruption reports a violation. The status is counted as WorkloadClient::OutcomeOf says.
  virtual Status Perform(Step& step) = 0;

  Operation DrawFrom(Mix mix, Random& random) const;
  const WorkloadOptions& options() const { return options_; }
  VersionLedger& ledger() { return ledger_; }
  AbortAudit& audit() { return audit_; }
  /// Up to `count` neighbouring keys that all clients use, from the operation's key on.
  std::vector<Bytes> SharedKeys(const Step& step, uint64_t count) const;
  /// A key that no other operation writes. They sort by `index`, and behind all shared keys.
  Bytes PrivateKey(const Step& step, uint64_t index) const;
  static Bytes LedgerKey(Keyspace keyspace, const Bytes& key);
  static ProtocolRead::Shape DrawShape(Random& draw);

  // The following suspend, except for End.

  /// Starts a two-phase transaction that writes to `keys`, or deletes that share of them.
  Result<Tracked> Begin(ProtocolClient& protocol, Step& step, const std::vector<Bytes>& keys, Duration lock_ttl,
                        double delete_share = kDeleteShare);
  /// Records the outcome that `status` stands for. Returns it, as kUnknownOutcome where that applies.
  Status End(WorkloadClient& client, const Tracked& tracked, const Status& status);
  /// Commits, unless `prewritten` is an error; records the outcome and removes the locks.
  Status Conclude(ProtocolClient& protocol, Tracked& tracked, const Status& prewritten);
  /// A whole transaction, with a drawn commit protocol. Some leave their locks for others to resolve.
  Status Write(ProtocolClient& protocol, Step& step, const std::vector<Bytes>& keys,
               double delete_share = kDeleteShare);
  /// Reads at the timestamp that `choose` makes of a fresh one, and records what it finds.
  Result<ProtocolClient::Rows> Read(ProtocolClient& protocol, const std::vector<Bytes>& keys, const ProtocolRead& how,
                                    FunctionRef<Timestamp(Timestamp now)> choose);
  Result<ProtocolClient::Rows> ReadNow(ProtocolClient& protocol, const std::vector<Bytes>& keys,
                                       const ProtocolRead& how = {});

  /// Reports an answer that breaks the protocol. Returns kCorruption.
  Status Violation(const std::string& words);

 private:
  WorkloadOptions options_;
  VersionLedger ledger_;
  AbortAudit audit_;
  std::map<uint32_t, std::set<Bytes>> written_;  ///< By keyspace.
  std::string violation_;
};

}  // namespace orrery
