#include "raft/region/log/apply_queue.h"

#include <algorithm>
#include <utility>

#include "runtime/base/assert.h"
#include "runtime/base/tunable_size.h"

namespace orrery {
namespace {

/// A batch ends with the entry that brings it to this size.
constexpr TunableSize kApplyBatchBytes("size.raft.apply_bytes", size_t{32} << 10);

}  // namespace

void ApplyQueue::Push(raft::Ready& ready) {
  for (raft::ConfAt& conf : ready.conf_changes) confs_.push_back(std::move(conf));
  for (raft::Entry& committed : ready.committed) {
    const bool is_plain = committed.kind == raft::EntryKind::kCommand && !committed.payload.empty();
    deferred_bytes_ += committed.payload.size();
    entries_.push_back(std::move(committed));
    if (!is_plain || kApplyBatchBytes.ReachedBy(deferred_bytes_)) MakeDue();
  }
}

void ApplyQueue::MakeDue() {
  due_ = entries_.size();
  deferred_bytes_ = 0;
}

std::optional<ApplyBatch> ApplyQueue::Clear() {
  entries_.clear();
  confs_.clear();
  MakeDue();
  return std::exchange(pending_, std::nullopt);
}

void ApplyQueue::Rest() {
  entries_.shrink_to_fit();
  confs_.shrink_to_fit();
}

size_t ApplyQueue::EntriesOfOneBatch() const {
  size_t count = 0;
  for (size_t bytes = 0; count < entries_.size() && !kApplyBatchBytes.ReachedBy(bytes); ++count) {
    bytes += entries_[count].payload.view().size();
  }
  return count;
}

void ApplyQueue::PopEntries(size_t count) {
  ORRERY_ASSERT(count <= entries_.size());
  for (size_t i = due_; i < count; ++i) deferred_bytes_ -= entries_[i].payload.size();
  due_ -= std::min(due_, count);
  entries_.erase(entries_.begin(), entries_.begin() + static_cast<ptrdiff_t>(count));
}

raft::ConfState ApplyQueue::TakeConf(LogIndex index) {
  ORRERY_ASSERT(!confs_.empty());
  ORRERY_ASSERT(confs_.front().index == index);
  raft::ConfState conf = std::move(confs_.front().conf);
  confs_.pop_front();
  return conf;
}

void ApplyQueue::SetPending(ApplyBatch batch) {
  ORRERY_ASSERT(!pending_);
  pending_ = std::move(batch);
}

ApplyBatch ApplyQueue::TakePending() {
  ORRERY_ASSERT(pending_.has_value());
  ApplyBatch batch = *std::move(pending_);
  pending_.reset();
  return batch;
}

}  // namespace orrery
