#include "runtime/real/net/frame_pool.h"

#include "runtime/base/assert.h"

namespace orrery {
namespace {

constexpr size_t kArrivingBytesPerSecondMin = size_t{256} << 10;

}  // namespace

bool FramePool::RequestFrame(Share& share, size_t bytes, Instant now) {
  ORRERY_ASSERT(bytes > 0 && share.frame_bytes_ == 0);
  const bool at_once = waiters_.empty() && Fits(bytes);
  share.frame_bytes_ = bytes;
  share.place_ = waiters_.insert(waiters_.end(), &share);
  if (at_once) Grant(share, now);
  return at_once;
}

void FramePool::Grant(Share& share, Instant now) {
  holders_.splice(holders_.end(), waiters_, share.place_);
  frame_bytes_ += share.frame_bytes_;
  share.granted_ = true;
  share.granted_at_ = now;
  share.received_bytes = 0;
}

bool FramePool::TrySetReadAhead(Share& share, size_t bytes) {
  const size_t total = ahead_bytes_ - share.ahead_bytes_ + bytes;
  if (total > ahead_bytes_max_) return false;
  ahead_bytes_ = total;
  share.ahead_bytes_ = bytes;
  return true;
}

void FramePool::Release(Share& share, Instant now) {
  TrySetReadAhead(share, 0);
  if (share.frame_bytes_ == 0) return;
  (share.granted_ ? holders_ : waiters_).erase(share.place_);
  if (share.granted_) frame_bytes_ -= share.frame_bytes_;
  share.frame_bytes_ = 0;
  share.granted_ = false;
  while (!waiters_.empty() && Fits(waiters_.front()->frame_bytes_)) {
    Share& next = *waiters_.front();
    Grant(next, now);
    next.on_granted();
  }
}

void FramePool::EvictStalled(Instant now) {
  if (waiters_.empty()) return;
  for (const Share* holder : holders_) {
    const auto earned_ms = static_cast<int64_t>(holder->received_bytes * 1000 / kArrivingBytesPerSecondMin);
    if (now - holder->granted_at_ >= patience_ + milliseconds(earned_ms)) holder->on_stalled();
  }
}

}  // namespace orrery
