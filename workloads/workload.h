#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/base/random.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "workloads/operation.h"
#include "workloads/outcome.h"

namespace orrery {

class ClusterObserver;
class ClusterTime;
class KvClient;
class PdClient;
class PdGateway;
class RpcClient;
class TransactionClient;
struct Runtime;

/// One client process of a workload: a node of its own in the simulator, a few fibers in a real process.
struct WorkloadClient {
  Runtime& runtime;
  KvClient& kv;
  uint32_t index;                             ///< 0 .. clients - 1.
  Random random;                              ///< This client's draws for this workload.
  uint64_t steps = 0;                         ///< Operations begun so far; 0 during the final reads.
  WorkloadStats stats = {};                   ///< Of this client alone.
  PdClient* pd = nullptr;                     ///< Null where the cluster has no placement driver.
  TransactionClient* transactions = nullptr;  ///< Likewise.
  Instant idle_until = Instant::Min();        ///< Until then it stands still of its own accord.
  Duration timeout_min = {};                  ///< Of its present operation, whatever the workload's options say.
  /// Old versions go within seconds after their last use: whoever finishes sees to it that they do.
  bool awaits_collection = false;
  /// The latest operation could not have been sent again, so its outcome may be unknown before its deadline.
  bool cannot_retry = false;
  /// Old versions are kept at least this long: nothing younger may be refused as too old.
  Duration retention = seconds(2);
  const ClusterTime* cluster_time = nullptr;  ///< Null outside the simulator.
  const ClusterObserver* observer = nullptr;  ///< Likewise.
  RpcClient* rpc = nullptr;                   ///< For requests to single stores. Likewise.
  PdGateway* pd_gateway = nullptr;            ///< Null unless the client speaks TiKV's protocol in the simulator.
  PdGateway* pd_v1_gateway = nullptr;         ///< For transactional clients of API V1. Likewise.
  PdGateway* pd_v1_raw_gateway = nullptr;     ///< For raw ones. Likewise.

  /// What Explain or Skip has made of a status, until the next outcome is counted.
  std::optional<std::pair<Status, OperationOutcome>> explained = std::nullopt;

  /// Whether `status` is a refusal for lack of space that the cluster may have reason for.
  bool LacksSpace(const Status& status) const;
  /// The outcome of an operation that ends with `status`. An error that may be retried is a failure. Any other is a
  /// refusal if it was explained, or if the observer sees its cause: a lack of space or memory, or the cluster version.
  /// Otherwise it is unexplained, or a failure where there is no observer.
  OperationOutcome OutcomeOf(const Status& status) const;
  /// Returns `refusal`, which OutcomeOf then accepts. Requires: it is an error, and the caller has proved `cause` or
  /// has handed the refusal to a check that will.
  Status Explain(RefusalCause cause, Status refusal);
  /// Explains `status` if it refuses a read whose timestamp is older than the retention. Returns it, or a failure if
  /// the present time is not to be had by `deadline`. Suspends only for a read that was refused as too old.
  Status ExplainIfTooOld(Status status, Deadline deadline);
  /// A kCancelled that OutcomeOf takes for a skipped operation.
  Status Skip(std::string why);
  /// The time that its present operation gets, given the workload's `usual` one.
  Duration TimeoutOr(Duration usual) const { return usual < timeout_min ? timeout_min : usual; }
};

/// Sizes shared by all workloads; what a field means to a law stands with the law.
struct WorkloadOptions {
  uint32_t clients = 4;       ///< 1 to 1,000.
  uint32_t keys = 8;          ///< Registers, counters or groups. 1 to 10,000.
  uint32_t value_bytes = 16;  ///< Values are padded to this size. 16 to 1 MiB.
  Duration operation_timeout = seconds(5);
  /// Before every key. A law speaks of keys that were absent at the start and that nobody else writes: a run against a
  /// cluster that has seen another needs a prefix of its own. At most 64 bytes.
  std::string key_prefix = {};

  /// kInvalidArgument naming the field.
  Status Validate() const;
};

/// What a law says about a run. Undecided never counts as held.
struct LawReport {
  enum class Verdict : uint8_t { kHolds, kBroken, kUndecided };

  Verdict verdict = Verdict::kHolds;
  std::string law;  ///< Short name of the broken law or anomaly ("nonlinearizable", "lost-write").
  std::string
      words;  ///< The witness, for people. Of a law that holds: what was compared, if that says more than the law.
  std::string kind;  ///< A class within the law, if it has any.

  static LawReport Holds() { return LawReport(); }
  static LawReport Broken(std::string law, std::string words, std::string kind = "") {
    return LawReport{
        .verdict = Verdict::kBroken, .law = std::move(law), .words = std::move(words), .kind = std::move(kind)};
  }
  static LawReport Undecided(std::string why) {
    return LawReport{.verdict = Verdict::kUndecided, .law = "undecided", .words = std::move(why)};
  }
};

/// A law and the operations that put it to the test, against any cluster. One object serves all clients of
/// a run, on one thread. The driver has each client run operations, one after the other - drawn by Draw or read from a
/// capsule -, then, with a cluster that answers, calls Finish by one client, then Judge.
class Workload {
 public:
  virtual ~Workload() = default;

  virtual std::string_view name() const = 0;
  /// The law in a sentence or two.
  virtual std::string_view law() const = 0;
  /// Its clients ask the placement driver.
  virtual bool needs_placement() const { return false; }
  /// It must not run against a real cluster: it needs a ClusterObserver, or changes settings of the whole cluster.
  virtual bool needs_simulator() const { return false; }

  /// What a client does next, but for its ordinal: a function of the client and `random` only. Does not suspend.
  virtual Operation Draw(uint32_t client, Random random) const = 0;
  /// Runs one operation and records what came back. What it writes depends on the client and the operation only.
  /// Suspends. Throws Cancelled; then the operation counts as unknown. Requires: a kind of this workload, a key in
  /// range.
  virtual void Run(WorkloadClient& client, const Operation& operation) = 0;
  /// Draws the client's next operation by name and runs it. Suspends.
  void Step(WorkloadClient& client);
  /// Reads the final state, retrying until `deadline`. An error means that it could not be read. Suspends.
  virtual Status Finish(WorkloadClient& client, Deadline deadline) = 0;
  /// Whether the law held, and whether every refusal had a cause ("unexplained-refusal"). Does not suspend.
  LawReport Judge();
  /// The history as JSON lines (workloads/check/history.h), empty if this workload keeps none.
  virtual std::string HistoryText() const { return std::string(); }

  const WorkloadStats& stats() const { return outcomes_.stats(); }

 protected:
  /// Whether the law held. Does not suspend.
  virtual LawReport JudgeOperations() = 0;
  /// Run counts every operation here.
  OutcomeTally& outcomes() { return outcomes_; }

 private:
  OutcomeTally outcomes_;
};

/// One line of `list`.
struct WorkloadInfo {
  std::string_view name;
  std::string_view law;
};
/// Every workload, in the order of `list`.
std::vector<WorkloadInfo> AllWorkloads();
/// Whether its operations may fail while any store is faulty, because they ask single stores or all of them.
bool NeedsEveryStore(std::string_view workload);
/// kNotFound lists the names there are. kInvalidArgument from the options.
Result<std::unique_ptr<Workload>> MakeWorkload(std::string_view name, const WorkloadOptions& options);

}  // namespace orrery
