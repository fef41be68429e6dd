#pragma once

#include <set>
#include <vector>

#include "api/cluster_api.h"
#include "raft/region/merge.h"
#include "runtime/fiber/task.h"
#include "runtime/fiber/task_group.h"

namespace orrery {

class PdClient;
class RpcClient;
class Store;
struct Runtime;

/// Carries out the region merges whose targets this store leads (raft/region/merge.h), and finishes or abandons those
/// that earlier leaders began. Owned by the node. No public function suspends.
class MergeDriver {
 public:
  /// Starts polling for unfinished merges. The arguments must outlive this object.
  MergeDriver(Runtime& runtime, Store& store, RpcClient& rpc, PdClient& pd);

  /// Begins to merge the region that starts at `source_begin` into `target`. Does nothing unless the source is the
  /// target's left neighbour, both are on the same stores, and all those stores are ready.
  void Begin(RegionId target, ByteView source_begin);

 private:
  using Answers = std::vector<Result<clusterpb::MergeResponse>>;

  void Spawn(RegionId target, std::optional<MergeAttempt> fresh);
  /// Returns the merge state of `target`. Its role is MergeRole::kNone unless this store leads that region.
  MergeState StateOf(RegionId target);
  // The steps of a merge. Drive, AwaitFrozen, Thaw and Ask suspend.
  void Drive(RegionId target);
  bool AwaitFrozen(const MergeAttempt& attempt);
  bool Thaw(const MergeAttempt& attempt);
  Answers Ask(const std::vector<RegionMember>& members, clusterpb::MergeRequest::Step step, const MergeAttempt& attempt,
              Deadline deadline);
  std::vector<RegionMember> MembersOf(RegionId region);
  Deadline Soon() const;

  Runtime& runtime_;
  Store& store_;
  RpcClient& rpc_;
  PdClient& pd_;
  std::set<RegionId> driven_;
  TaskGroup drives_;
  Task loop_;
};

}  // namespace orrery
