#pragma once

#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "api/proto/etcdserverpb.pb.h"
#include "pd/etcd/etcd_state.h"
#include "pd/etcd/etcd_watch_index.h"

namespace orrery {

/// The watchers of one etcd watch stream. Each is a cursor into the history, so nothing queues for a slow client, and
/// the state may be replaced between calls, as by a snapshot. Responses carry the revision in their headers, and must
/// be sent in the order in which they were made. Watchers that have caught up wait in the member's EtcdWatchIndex.
/// Nothing suspends.
class EtcdWatchers final : private EtcdWatchIndex::Owner {
 public:
  using Responses = std::vector<etcdserverpb::WatchResponse>;

  /// `index` must outlive this object. `on_work` is called when Step has work again.
  EtcdWatchers(EtcdWatchIndex& index, std::function<void()> on_work) : index_(index), on_work_(std::move(on_work)) {}
  ~EtcdWatchers() override { Clear(); }
  EtcdWatchers(const EtcdWatchers&) = delete;
  EtcdWatchers& operator=(const EtcdWatchers&) = delete;

  /// The approximate memory that the watchers take, in bytes.
  size_t cost() const { return cost_; }
  bool empty() const { return watchers_.empty(); }
  /// Whether all watchers wait in the index. If not, any new revision may give Step work.
  bool are_all_indexed() const { return cursors_.empty(); }
  /// Removes all watchers, without responses.
  void Clear();

  /// Handles a request to create or cancel a watcher, or to report progress. If `has_capacity` is false, a new watcher
  /// is refused with a cancellation.
  void Handle(const etcdserverpb::WatchRequest& request, bool has_capacity, const EtcdState& state, Responses& out);
  /// Schedules a progress notification for each watcher that requested them and had no event since the previous call.
  void OnProgressInterval();
  /// Does a bounded amount of work, but never splits a revision. Returns false if there was nothing to do. No future
  /// change will get a revision below `floor`, so a watcher that waits for such a revision is cancelled.
  bool Step(const EtcdState& state, Responses& out, int64_t floor = 0);

 private:
  struct Watcher {
    etcdserverpb::WatchCreateRequest request;
    /// The first revision that the watcher has not seen. It is not updated while the watcher is in the index.
    int64_t next = 0;
    bool was_quiet = true;
    uint64_t ticket = 0;  ///< The ticket from EtcdWatchIndex::Add; 0 while the watcher is in `cursors_` instead.

    EtcdRange range() const { return {request.key(), request.range_end()}; }
  };
  using Watchers = std::map<int64_t, Watcher>;

  void Create(const etcdserverpb::WatchCreateRequest& request, bool has_capacity, const EtcdState& state,
              Responses& out);
  void Remove(Watchers::iterator watcher);
  void MoveToIndex(Watchers::iterator watcher);
  void Resume(int64_t id, int64_t revision) override;
  void Advance(Watchers::iterator watcher, const EtcdState& state, Responses& out);
  bool ReportProgress(const EtcdState& state, Responses& out);

  EtcdWatchIndex& index_;
  std::function<void()> on_work_;
  Watchers watchers_;                              ///< The watchers by id.
  std::set<std::pair<int64_t, int64_t>> cursors_;  ///< The `next` and id of each watcher that is not in the index.
  std::set<int64_t> owed_progress_;
  bool all_are_owed_progress_ = false;
  int64_t next_id_ = 0;
  size_t cost_ = 0;
};

}  // namespace orrery
