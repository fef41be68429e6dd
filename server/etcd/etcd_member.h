#pragma once

#include "api/proto/etcdcallpb.pb.h"
#include "api/protocol/grpc/grpc_methods.h"
#include "runtime/base/ids.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"

namespace orrery {

class EtcdState;
class PdClient;
class PdMachine;
class Peer;
class RpcClient;
class Store;
struct Runtime;

/// Presents this process as a member of an etcd cluster. It gives access to the local replica of PD, and forwards calls
/// to PD's leader. Owned by the node. Functions suspend only where that is stated.
class EtcdMember {
 public:
  /// The dependencies. The references must outlive the member.
  struct Parts {
    Runtime& runtime;
    ClusterId cluster;
    StoreId self;
    Store& store;
    RpcClient& rpc;
    PdClient& pd;
  };

  explicit EtcdMember(const Parts& parts);

  const Parts& parts() const { return parts_; }
  /// Both are null while this process has no replica of the placement driver, and die with the next suspension.
  Peer* peer() const;
  const PdMachine* machine() const;
  bool KnowsLeader() const;
  /// The highest revision of the leader's replies to Execute. The replica may not have reached it yet.
  int64_t answered_revision() const { return answered_revision_; }
  /// Sets all but the revision.
  void Sign(etcdserverpb::ResponseHeader& header) const;

  /// etcd serves no client until it has joined a quorum, and its clients do not retry after "no leader". So this waits
  /// until the member has known a leader once since its start, unless the process is no member. It fails with an error
  /// that clients do retry after at the client's deadline, after a minute if there is none, or after Stop. Suspends.
  Status AwaitFirstLeader(const GrpcServerCall& client);
  /// Ends those waits.
  void Stop();

  /// Has the leader execute the call. A read is repeated until `deadline`, a write only while it certainly was not
  /// sent. Errors are in etcd's words; after kUnavailable a write may have taken effect. Suspends.
  Result<etcdcallpb::Reply> Execute(etcdcallpb::Call& call, Deadline deadline);

 private:
  /// Whether this is a member that has not known a leader yet.
  bool IsStarting();
  // These suspend.
  Result<etcdcallpb::Reply> Read(const etcdcallpb::Call& call, Deadline deadline);
  Result<etcdcallpb::Reply> Write(etcdcallpb::Call& call, Deadline deadline);

  const Parts parts_;
  const uint64_t sender_;
  uint64_t writes_ = 0;
  int64_t answered_revision_ = 0;
  /// From the latest reply; invalid after a failure.
  StoreId leader_;
  Term term_;
  bool has_started_ = false;
  bool is_stopped_ = false;
  Condition started_{"etcd start"};
  Task watching_start_;
};

/// Answers a call that writes nothing from `state`, without a leader. Does not suspend.
Result<etcdcallpb::Reply> ReadEtcdLocally(const etcdcallpb::Call& call, const EtcdState& state);

Status EtcdNoLeader();
Status EtcdStopped();
/// With the code that etcd has for the error.
void FinishEtcdCall(GrpcServerCall& call, const Status& error);

}  // namespace orrery
