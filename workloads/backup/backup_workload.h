#pragma once

#include <set>

#include "client/backup/create.h"
#include "client/backup/restore.h"
#include "workloads/backup/memory_store.h"
#include "workloads/backup/raw_history.h"
#include "workloads/txn/ledger_workload.h"

namespace orrery {

/// A workload that tests backup and restore. Client 0 is an operator: it backs up the workload's keys, in full or
/// incrementally, and restores each backup into an unused keyspace. Its jobs are interrupted, resumed and aborted. The
/// other clients write raw and transactional keys, and read and write the keyspace that is being restored.
class BackupWorkload final : public LedgerWorkload {
 public:
  static constexpr std::string_view kName = "backup";
  static constexpr std::string_view kLaw =
      "a restore equals the history at its backup's timestamp; clients see all of it or nothing, and it loses none of "
      "their writes";

  using LedgerWorkload::LedgerWorkload;

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  bool needs_simulator() const override { return true; }
  Operation Draw(uint32_t client, Random random) const override;
  /// Ends the job under way, and then runs one more backup and restore.
  Status Finish(WorkloadClient& client, Deadline deadline) override;

 protected:
  Status Perform(Step& step) override;

 private:
  static constexpr ByteView kLaterValue = "written by a client";

  /// The raw and transactional contents of a keyspace.
  struct Contents {
    std::map<Bytes, Bytes> raw;
    std::map<Bytes, Bytes> transactional;
    friend bool operator==(const Contents&, const Contents&) = default;
  };
  /// A keyspace that one backup is restored into.
  struct Target {
    Keyspace keyspace;
    backup::Manifest manifest;
    Contents expected;
    std::set<Bytes> expiring;      ///< The raw keys of `expected` that have a TTL.
    bool may_be_restored = false;  ///< Some attempt may have opened it with its rows.
    bool was_seen = false;         ///< A client or the operator has read restored rows.
    bool may_be_intruded = false;  ///< A client has tried to write kIntruderKey.
    bool is_intruded = false;
    bool is_marked = false;  ///< The operator has overwritten a restored raw key.
  };
  using TargetPtr = std::shared_ptr<Target>;

  // backup_workload.cc: the writers. All suspend.
  Status WriteRaw(Step& step);
  Status WriteUnnamed(Step& step);
  Status LookAtTarget(Step& step);
  Status Intrude(Step& step);
  /// The keyspace holds its backup or nothing, the later writes of clients, and no other key.
  Status CheckFinalContents(WorkloadClient& client, const Target& target, Deadline deadline);
  Status CheckFinalTtls(KvClient& kv, const Target& target, Deadline deadline);
  Result<std::map<Bytes, Bytes>> ReadTransactional(WorkloadClient& client, Keyspace keyspace, Deadline deadline);
  Result<Contents> ReadContents(WorkloadClient& client, Keyspace keyspace, Deadline deadline);
  static Status PutRaw(WorkloadClient& client, Keyspace keyspace, const Bytes& key, ByteView value, Deadline deadline);
  static Result<std::optional<Bytes>> GetRaw(WorkloadClient& client, Keyspace keyspace, const Bytes& key,
                                             Deadline deadline);
  Bytes Prefix() const { return options().key_prefix + Bytes(kName) + "/"; }
  Bytes IntruderKey() const { return Prefix() + "intruder"; }
  std::vector<Bytes> TransactionalKeys() const;

  // backup_operator.cc. All suspend.
  /// Takes the next step of the cycle. `is_disturbed`: it may be interrupted, and the object store may fail.
  Status Operate(Step& step, bool is_disturbed);
  Status BackUp(Step& step, backup::Cluster& cluster, const backup::JobOptions& job);
  /// CreateBackup, and a comparison of what it leaves behind with the holds of the placement driver.
  Result<backup::Manifest> CreateAndCheckHold(Step& step, backup::Cluster& cluster, backup::CreateOptions create);
  Status Examine(const backup::Manifest& manifest, Timestamp earliest, Timestamp latest, Target& target);
  Status RestoreTarget(Step& step, backup::Cluster& cluster, const backup::JobOptions& job);
  Status CheckTarget(Step& step, bool was_refused);
  Status AbortRestore(Step& step, backup::Cluster& cluster);
  std::vector<KeySpan> ScopeIn(Keyspace keyspace) const;

  MemoryObjectStore objects_;
  backup::Repository repository_{objects_};
  RawHistory raw_history_;
  std::map<Bytes, uint64_t> raw_keys_;  ///< With the number of the value that was put last.
  Timestamp backup_began_;              ///< Before the first attempt at the backup under way; zero: none is.
  bool has_backup_ = false;
  bool is_per_key_ = false;
  int holds_left_ = 0;  ///< By the latest undisturbed backups in a row.
  std::vector<TargetPtr> targets_;
  TargetPtr restoring_;  ///< The last of them, until its restore has ended.
};

}  // namespace orrery
