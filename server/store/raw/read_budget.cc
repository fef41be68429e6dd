#include "server/store/raw/read_budget.h"
#include "api/limits.h"

#include <algorithm>

namespace orrery {
namespace {

Status NoMemoryForRead() {
  return Status(StatusCode::kBusy, "too many bytes are being read: see limits.reply_bytes_max");
}

}  // namespace

ReadBudget::Ticket::~Ticket() {
  if (reserved_bytes_ == 0) return;
  budget_.expected_bytes_ = std::max(std::min(bytes_, budget_.bytes_max_), budget_.expected_bytes_ / 8 * 7);
  if (exceeds_) budget_.excess_.Unlock();
  budget_.free_.Release(reserved_bytes_);
}

Status ReadBudget::Ticket::Begin() {
  // The estimate is taken when a read's turn comes, not when it joins the queue: a burst must learn from its first
  // reads.
  if (!budget_.turn_.LockUntil(deadline_)) return NoMemoryForRead();
  const MutexLock turn(budget_.turn_, std::adopt_lock);
  const size_t bytes = std::max(budget_.expected_bytes_, budget_.bytes_max_ / kReadsMax);
  if (!budget_.free_.AcquireUntil(deadline_, bytes)) return NoMemoryForRead();
  reserved_bytes_ = bytes;
  return Status::Ok();
}

Status ReadBudget::Ticket::Grow(size_t bytes) {
  bytes_ = bytes;
  // Whoever asks for less in the end asks for one value, and must get it.
  if (const Status charged = charge_.Set(bytes > budget_.bytes_max_ + kValueBytesMax ? bytes : 0); !charged.ok()) {
    return {StatusCode::kTooLarge, std::string(charged.message()) + ": request fewer keys at a time"};
  }
  if (exceeds_ || bytes <= reserved_bytes_) return Status::Ok();
  if (budget_.free_.TryAcquire(bytes - reserved_bytes_)) {
    reserved_bytes_ = bytes;
    return Status::Ok();
  }
  exceeds_ = budget_.excess_.LockUntil(deadline_);
  return exceeds_ ? Status::Ok() : NoMemoryForRead();
}

}  // namespace orrery
