#include "faults/cluster/cluster_operator.h"

#include <algorithm>

#include "faults/cluster/sim_cluster.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"

namespace orrery::faults {
namespace {

constexpr Duration kChangeAttempt = seconds(10);
constexpr Duration kChangePatience = seconds(600);
constexpr Duration kTransferPatience = seconds(5);
constexpr size_t kOperatorJobsMax = 4;

}  // namespace

ClusterOperator::ClusterOperator(SimCluster& cluster)
    : cluster_(cluster),
      world_(cluster.world()),
      shape_(cluster.shape()),
      members_(cluster.site().founders.begin(), cluster.site().founders.end()) {
  const NodeFactory factory = [this](Runtime& runtime) {
    const std::vector<StoreId>& founders = cluster_.site().founders;
    auto host = shape_.client_options ? std::make_unique<ClientHost>(runtime, founders, *shape_.client_options)
                                      : std::make_unique<ClientHost>(runtime, founders, kAttempt);
    host_ = host.get();
    return host;
  };
  const NodeId node = cluster.site().operator_node;
  if (std::ranges::count(world_.nodes(), node) > 0) {
    world_.SetFactory(node, factory);
  } else {
    world_.AddNode(node, factory, {.name = node == kOperatorNode ? "operator" : "new-client", .has_engine = false});
  }
}

void ClusterOperator::Spawn(FiberName name, Job body) {
  world_.RunInNode(cluster_.site().operator_node, [&](Runtime&) { host_->Spawn(name, std::move(body)); });
}

void ClusterOperator::Enqueue(Job job) {
  jobs_.push_back(std::move(job));
  if (!std::exchange(is_busy_, true)) Spawn("operator", std::bind_front(&ClusterOperator::RunJobs, this));
}

void ClusterOperator::RunJobs(ClientHost& host) {
  while (!jobs_.empty()) {
    const Job job = std::move(jobs_.front());
    jobs_.erase(jobs_.begin());
    job(host);
  }
  is_busy_ = false;
}

void ClusterOperator::AskToReplace(StoreId old_store, StoreId new_store) {
  Enqueue([this, old_store, new_store](ClientHost& host) { ReplaceUntilDone(host, old_store, new_store); });
}

void ClusterOperator::ReplaceUntilDone(ClientHost& host, StoreId old_store, StoreId new_store) {
  const Instant give_up = host.runtime().clock.Now() + kChangePatience;
  bool asked = false;
  bool done = false;
  while (host.runtime().clock.Now() < give_up) {
    const uint64_t lost_before = cluster_.machines().WipesOf(new_store);
    const Result<IdentifyResponse> identity = host.admin().Identify(new_store, host.DeadlineIn(seconds(1)));
    const Result<MembersResponse> members = host.admin().Members(host.DeadlineIn(seconds(5)));
    if (identity.ok() && members.ok()) {
      const auto is_new = [&](const Member& member) {
        return member.store == new_store && member.incarnation == identity->incarnation &&
               member.role == MemberRole::kVoter;
      };
      const auto is_old = [&](const Member& member) {
        return member.store == old_store && !(old_store == new_store && is_new(member));
      };
      const std::vector<Member>& list = members->members;
      const bool arrived = std::any_of(list.begin(), list.end(), is_new);
      const bool left = std::none_of(list.begin(), list.end(), is_old);
      if (!std::exchange(asked, true)) CheckMembersStand(*members);
      // Who lost its disk since it was asked is no longer the one that arrived.
      done = arrived && left && !members->joint && cluster_.machines().WipesOf(new_store) == lost_before;
      if (done) {
        membership_law_.Carried(*members);
        break;
      }
      std::vector<Member> add;
      if (!arrived) add.push_back(SimCluster::AsMember(new_store));
      std::vector<StoreId> remove;
      if (!left) remove.push_back(old_store);
      host.admin().ChangeMembers(add, remove, host.DeadlineIn(kChangeAttempt)).IgnoreError();  // Looked at above.
    }
    host.PauseBeforeRetry();
    if (!members_.contains(old_store)) return membership_law_.GaveUp();  // Another change has made this one pointless.
  }
  if (!done) membership_law_.GaveUp();
  members_.erase(old_store);
  members_.insert(new_store);
  cluster_.machines().StartAsExisting(new_store);
  cluster_.damage().OnMemberReplaced(old_store, new_store);
}

void ClusterOperator::AskToReadd(StoreId store) {
  Enqueue([this, store](ClientHost& host) { ReaddUntilDone(host, store); });
}

void ClusterOperator::Release(StoreId store) {
  if (!cluster_.machines().IsHeldDown(store)) return;
  cluster_.machines().HoldDown(store, false);
  cluster_.machines().BootLater(store, Duration(0));
}

/// The peer that leaves is named by its id: the one that comes has another, on the same disk.
void ClusterOperator::ReaddUntilDone(ClientHost& host, StoreId store) {
  const Instant give_up = host.runtime().clock.Now() + kChangePatience;
  std::optional<PeerId> leaving;
  std::optional<uint64_t> boots_between;
  bool asked = false;
  while (host.runtime().clock.Now() < give_up) {
    const Result<MembersResponse> members = host.admin().Members(host.DeadlineIn(seconds(5)));
    if (members.ok()) {
      const auto here = std::find_if(members->members.begin(), members->members.end(),
                                     [store](const Member& member) { return member.store == store; });
      const bool present = here != members->members.end();
      if (!std::exchange(asked, true)) CheckMembersStand(*members);
      if (present && !leaving) leaving = here->peer;
      if (!present) Release(store);
      if (!present && !boots_between) {
        boots_between = BootsWithout(store);
        cluster_.oracle().OnBetweenChanges();
      }
      const bool arrived = present && here->peer != leaving && here->role == MemberRole::kVoter;
      if (arrived && !members->joint) {
        const bool restarted = boots_between && BootsWithout(store) > *boots_between;
        if (restarted) ORRERY_PROBE(host.runtime().probes, "faults.operator.restart_between_changes");
        return membership_law_.Carried(*members);
      }
      std::vector<Member> add;
      std::vector<StoreId> remove;
      if (present && here->peer == leaving) remove.push_back(store);
      if (!present || here->peer != leaving) add.push_back(SimCluster::AsMember(store));
      host.admin().ChangeMembers(add, remove, host.DeadlineIn(kChangeAttempt)).IgnoreError();  // Looked at above.
    }
    host.PauseBeforeRetry();
  }
  membership_law_.GaveUp();
}

uint64_t ClusterOperator::BootsWithout(StoreId store) const {
  uint64_t boots = 0;
  for (const StoreId member : members_) boots += member == store ? 0 : world_.BootCount(NodeIdOf(member));
  return boots;
}

void ClusterOperator::CheckMembersStand(const MembersResponse& now) {
  const std::string words = membership_law_.Check(now);
  if (!words.empty()) cluster_.oracle().Break("membership-kept", words);
}

void ClusterOperator::AskToTransfer(StoreId to) {
  if (jobs_.size() >= kOperatorJobsMax) return;
  Enqueue([to](ClientHost& host) {
    host.admin().TransferLeader(to, host.DeadlineIn(kTransferPatience)).IgnoreError();  // It may not be possible.
  });
}

void ClusterOperator::AskToCompact(StoreId store) {
  if (jobs_.size() >= kOperatorJobsMax) return;
  Enqueue([store](ClientHost& host) {
    const Bytes request = Encode(ChecksumRequest{.region = kFirstRegion});
    host.rpc()
        .Call(Endpoint{NodeIdOf(store)}, KvMethod::kCompactLog, request, host.DeadlineIn(kTransferPatience))
        .status()
        .IgnoreError();  // It may not be possible.
  });
}

}  // namespace orrery::faults
