#pragma once

#include <map>

#include "pd/etcd/etcd_watch_index.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"
#include "runtime/fiber/task_group.h"
#include "server/etcd/etcd_member.h"

namespace orrery {

/// Serves etcdserverpb.Watch from this member's replica, with a fiber for each stream. Owned by the node. Nothing
/// suspends.
class EtcdWatchService {
 public:
  /// `member` outlives it.
  explicit EtcdWatchService(EtcdMember& member);

  /// It outlives the calls of `methods`.
  void AddMethods(GrpcMethods& methods);
  /// Tells all clients, and those who come later, to go to another member.
  void Stop();

 private:
  class Stream;

  void FollowReplica();

  EtcdMember& member_;
  EtcdWatchIndex index_;
  /// By number, the streams that wait for a later revision, whichever keys it changes. The index wakes the others.
  std::map<uint64_t, Condition*> waking_;
  size_t served_ = 0;         ///< Streams.
  size_t watcher_bytes_ = 0;  ///< Of all streams.
  uint64_t begun_ = 0;
  bool is_stopped_ = false;
  /// Held while a stream makes and encodes responses. Else one change would have all streams do that in one turn of the
  /// loop.
  Mutex working_;
  Task follower_;  ///< Runs while there are streams.
  TaskGroup streams_;
};

}  // namespace orrery
