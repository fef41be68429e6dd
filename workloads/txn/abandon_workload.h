#pragma once

#include <deque>
#include <optional>

#include "api/keys/keys.h"
#include "api/timestamp.h"
#include "workloads/workload.h"

namespace orrery {

struct ManualTransaction;

/// A workload in which clients abandon two-key transactions at every stage, in keyspaces that nobody reads, so only the
/// garbage collector can end them. Finish waits for it: on a real cluster that takes longer than
/// `placement.versions_kept_ms`.
class AbandonWorkload final : public Workload {
 public:
  static constexpr std::string_view kName = "abandon";
  static constexpr std::string_view kLaw = "garbage collection ends abandoned transactions atomically, in any keyspace";

  explicit AbandonWorkload(WorkloadOptions options) : options_(std::move(options)) {}

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  bool needs_placement() const override { return true; }
  Operation Draw(uint32_t client, Random random) const override;
  void Run(WorkloadClient& client, const Operation& operation) override;
  Status Finish(WorkloadClient& client, Deadline deadline) override;
  LawReport JudgeOperations() override { return report_; }

 private:
  /// How far a transaction gets.
  enum class Stage : uint8_t {
    kLocked,
    kSecondaryOnly,
    kPrewritten,
    kPrimaryCommitted,
    kPrimaryOverwritten,
    kAsyncPartial,
    kAsyncComplete,
    kCount
  };
  struct Abandoned {
    Keyspace keyspace;
    Bytes primary;
    Bytes secondary;
    std::optional<bool> commits = false;  ///< Empty: the deciding request got no answer.
    Timestamp overwritten_commit = {};    ///< Set if the primary may have a newer version.
    Timestamp overwrite_commit = {};      ///< Set if that version was acknowledged.
  };

  Status RunUpTo(Stage stage, WorkloadClient& client, ManualTransaction txn, Abandoned& record,
                 Deadline deadline) const;

  WorkloadOptions options_;
  std::deque<Abandoned> abandoned_;
  LawReport report_;
};

}  // namespace orrery
