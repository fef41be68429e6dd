#include "pd/etcd/etcd_watchers.h"

#include <algorithm>

#include "pd/etcd/etcd_keys.h"
#include "pd/etcd/etcd_limits.h"
#include "runtime/base/assert.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/long_work.h"

namespace orrery {
namespace {

/// In a response that is about no single watcher.
constexpr int64_t kNoWatcher = -1;
constexpr TunableSize kWatchStepVersions("size.pd.etcd.watch_versions", 1024);
constexpr size_t kWatchStepBytes = size_t{256} << 10;

size_t CostOfWatcher(const etcdserverpb::WatchCreateRequest& request) {
  constexpr size_t kOverheadBytes = 256;
  return request.key().size() + request.range_end().size() + kOverheadBytes;
}

etcdserverpb::WatchResponse& AddWatchResponse(int64_t id, const EtcdState& state, EtcdWatchers::Responses& out) {
  etcdserverpb::WatchResponse& response = out.emplace_back();
  response.mutable_header()->set_revision(state.head().revision);
  response.set_watch_id(id);
  return response;
}

bool IsWatched(const etcdserverpb::WatchCreateRequest& request, const EtcdVersion& version) {
  using Request = etcdserverpb::WatchCreateRequest;
  const int filter = version.is_deletion() ? Request::NODELETE : Request::NOPUT;
  return EtcdRange{request.key(), request.range_end()}.Contains(version.key) &&
         std::ranges::count(request.filters(), filter) == 0;
}

/// `from`, or a later revision before which no key of `range` has changed since. A watcher of few keys so passes over
/// other changes at no cost for each.
int64_t SkipOtherChanges(EtcdRange range, int64_t from, const EtcdState& state) {
  constexpr size_t kIndexedKeysMax = 64;
  const EtcdHistory::Index& index = state.history().index();
  int64_t first = state.head().revision + 1;
  size_t keys = 0;
  for (auto key = index.lower_bound(range.begin); key != index.end() && range.Contains(key->first); ++key) {
    if (++keys > kIndexedKeysMax) return from;
    const auto change = std::lower_bound(key->second.begin(), key->second.end(), EtcdPosition{.revision = from});
    if (change != key->second.end()) first = std::min(first, change->revision);
  }
  CountWork(keys / 4);
  return first;
}

etcdserverpb::Event MakeEvent(const EtcdHistory::Entry& entry, bool with_previous, const EtcdState& state) {
  etcdserverpb::Event event;
  if (entry.second.is_deletion()) event.set_type(etcdserverpb::Event::DELETE);
  ToProto(entry, *event.mutable_kv());
  const int64_t before = entry.first.revision - 1;
  if (!with_previous || before < state.head().compacted) return event;
  if (const EtcdHistory::Entry* previous = state.FindLive(entry.second.key, before)) {
    ToProto(*previous, *event.mutable_prev_kv());
  }
  return event;
}

}  // namespace

void EtcdWatchers::Handle(const etcdserverpb::WatchRequest& request, bool has_capacity, const EtcdState& state,
                          Responses& out) {
  if (request.has_create_request()) return Create(request.create_request(), has_capacity, state, out);
  if (request.has_progress_request()) all_are_owed_progress_ = true;
  if (!request.has_cancel_request()) return;
  const auto watcher = watchers_.find(request.cancel_request().watch_id());
  if (watcher == watchers_.end()) return;
  AddWatchResponse(watcher->first, state, out).set_canceled(true);
  Remove(watcher);
}

void EtcdWatchers::Create(const etcdserverpb::WatchCreateRequest& request, bool has_capacity, const EtcdState& state,
                          Responses& out) {
  Watcher watcher{.request = request, .next = request.start_revision()};
  if (watcher.next == 0) watcher.next = state.head().revision + 1;
  if (request.key().empty()) watcher.request.set_key(Bytes(1, '\0'));
  auto& filters = *watcher.request.mutable_filters();
  std::sort(filters.begin(), filters.end());
  filters.erase(std::unique(filters.begin(), filters.end()), filters.end());
  const EtcdRange range{watcher.request.key(), request.range_end()};
  etcdserverpb::WatchResponse& response = AddWatchResponse(kNoWatcher, state, out);
  response.set_created(true);
  if (!range.Contains(range.begin)) {
    response.set_cancel_reason("mvcc: watcher range is empty");
  } else if (request.watch_id() != 0 && watchers_.contains(request.watch_id())) {
    response.set_cancel_reason("mvcc: duplicate watch ID provided on the WatchStream");
  } else if (!has_capacity) {
    response.set_cancel_reason("this member has too many watchers");
  }
  if (!response.cancel_reason().empty()) return response.set_canceled(true);
  int64_t id = request.watch_id();
  if (id == 0) {
    while (watchers_.contains(next_id_)) ++next_id_;
    id = next_id_++;
  }
  response.set_watch_id(id);
  cost_ += CostOfWatcher(watcher.request);
  cursors_.emplace(watcher.next, id);
  watchers_.emplace(id, std::move(watcher));
}

void EtcdWatchers::Remove(Watchers::iterator watcher) {
  cost_ -= CostOfWatcher(watcher->second.request);
  if (watcher->second.ticket != 0) index_.Remove(watcher->second.range(), watcher->second.ticket);
  cursors_.erase({watcher->second.next, watcher->first});
  owed_progress_.erase(watcher->first);
  watchers_.erase(watcher);
}

void EtcdWatchers::Clear() {
  while (!watchers_.empty()) Remove(watchers_.begin());
}

void EtcdWatchers::MoveToIndex(Watchers::iterator watcher) {
  cursors_.erase({watcher->second.next, watcher->first});
  watcher->second.ticket = index_.Add(watcher->second.range(), *this, watcher->first);
}

void EtcdWatchers::Resume(int64_t id, int64_t revision) {
  Watcher& watcher = watchers_.at(id);
  ORRERY_ASSERT(watcher.ticket != 0 && watcher.next <= revision);
  watcher.ticket = 0;
  watcher.next = revision;
  cursors_.emplace(revision, id);
  on_work_();
}

void EtcdWatchers::OnProgressInterval() {
  for (auto& [id, watcher] : watchers_) {
    if (std::exchange(watcher.was_quiet, true) && watcher.request.progress_notify()) owed_progress_.insert(id);
  }
}

bool EtcdWatchers::Step(const EtcdState& state, Responses& out, int64_t floor) {
  if (!index_.Dispatch(state)) return true;
  const auto cancel = [&](Watchers::iterator watcher, int64_t compact_revision) {
    etcdserverpb::WatchResponse& response = AddWatchResponse(watcher->first, state, out);
    response.set_canceled(true);
    response.set_compact_revision(compact_revision);
    Remove(watcher);
    return true;
  };
  const int64_t caught_up = state.head().revision + 1;
  const auto ahead = cursors_.upper_bound({caught_up, INT64_MAX});
  if (ahead != cursors_.end() && ahead->first < floor) return cancel(watchers_.find(ahead->second), floor);
  if (cursors_.empty() || cursors_.begin()->first > caught_up) return ReportProgress(state, out);
  const auto watcher = watchers_.find(cursors_.begin()->second);
  const int64_t next = std::max<int64_t>(watcher->second.next, 0);
  const int64_t after_jump = state.RevisionAfterJump(next - 1);
  if (next < state.head().compacted || after_jump != 0) {
    return cancel(watcher, std::max(state.head().compacted, after_jump));
  }
  if (next < caught_up) Advance(watcher, state, out);
  if (watcher->second.next == caught_up) MoveToIndex(watcher);
  return true;
}

void EtcdWatchers::Advance(Watchers::iterator watcher, const EtcdState& state, Responses& out) {
  auto& [request, next, was_quiet, ticket] = watcher->second;
  const int64_t id = watcher->first;
  const EtcdHistory::Log& log = state.history().log();
  etcdserverpb::WatchResponse* response = nullptr;
  size_t looked_at = 0;
  size_t bytes = 0;
  size_t fragment_bytes = 0;
  auto entry = log.lower_bound({.revision = SkipOtherChanges(watcher->second.range(), next, state)});
  for (; entry != log.end(); ++entry, ++looked_at) {
    const bool begins_revision = entry->first.number == 0;
    if (begins_revision && (kWatchStepVersions.ReachedBy(looked_at) || bytes >= kWatchStepBytes)) break;
    if (!IsWatched(request, entry->second)) continue;
    etcdserverpb::Event event = MakeEvent(*entry, request.prev_kv(), state);
    const size_t size = event.ByteSizeLong();
    if (response == nullptr || (request.fragment() && fragment_bytes + size > kEtcdRequestBytesMax)) {
      if (response != nullptr) response->set_fragment(true);
      response = &AddWatchResponse(id, state, out);
      fragment_bytes = 0;
    }
    bytes += size;
    fragment_bytes += size;
    *response->add_events() = std::move(event);
  }
  CountWork(looked_at / 4 + WorkOfBytes(bytes));
  if (response != nullptr) was_quiet = false;
  cursors_.erase({next, id});
  next = entry == log.end() ? state.head().revision + 1 : entry->first.revision;
  cursors_.emplace(next, id);
}

/// Requires: all watchers are in the index, or start in the future. One that starts in the future gets no notice, or it
/// would resume before its start.
bool EtcdWatchers::ReportProgress(const EtcdState& state, Responses& out) {
  const size_t before = out.size();
  for (const int64_t id : std::exchange(owed_progress_, {})) {
    if (watchers_.at(id).ticket != 0) AddWatchResponse(id, state, out);
  }
  if (all_are_owed_progress_ && cursors_.empty()) {
    all_are_owed_progress_ = false;
    AddWatchResponse(kNoWatcher, state, out);
  }
  return out.size() > before;
}

}  // namespace orrery
