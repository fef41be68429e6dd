#include "runtime/base/memory_account.h"

#include <fmt/format.h>

namespace orrery {
namespace {

/// Requests are copied on their way: parsed, logged, encoded and sent. So they get this part of the limit, and need
/// room for so many further copies.
constexpr size_t kRequestPart = 4;
constexpr size_t kFurtherCopies = 2;
/// Holders of no more may exceed the share by this part of it, so that large requests cannot keep them out.
constexpr size_t kSmallHolderBytes = size_t{256} << 10;
constexpr size_t kSmallHolderPart = 4;
/// Of the limit.
constexpr size_t kTightPercent = 80;
constexpr size_t kConnectionPercent = 95;
constexpr size_t kLargePercent = 100;
constexpr size_t kSmallPercent = 105;
constexpr size_t kTinyPercent = 110;
constexpr size_t kNeverRefusedBytes = 1024;
/// A listener always serves so many.
constexpr size_t kConnectionsMin = 64;

}  // namespace

size_t MemoryAccount::share() const {
  return limit_ == 0 ? SIZE_MAX : limit_ / kRequestPart;
}

bool MemoryAccount::IsTight() {
  return limit_ != 0 && resident_ && resident_() > limit_ / 100 * kTightPercent;
}

Status MemoryAccount::CheckResident(size_t more, size_t percent) {
  if (limit_ == 0 || !resident_) return Status::Ok();
  const size_t resident = resident_();
  if (resident + more <= limit_ / 100 * percent) return Status::Ok();
  ++refusals_;
  return {StatusCode::kBusy, fmt::format("not enough memory: the store uses {} MiB, and limits.memory_bytes is {} MiB",
                                         resident >> 20, limit_ >> 20)};
}

Status MemoryAccount::CheckBuffer(size_t bytes) {
  if (bytes <= kNeverRefusedBytes) return Status::Ok();
  if (bytes <= kTinyBytes) return CheckResident(0, kTinyPercent);
  return CheckResident(bytes, bytes <= kSmallHolderBytes ? kSmallPercent : kLargePercent);
}

Status MemoryAccount::CheckConnection(size_t open) {
  return open < kConnectionsMin ? Status::Ok() : CheckResident(0, kConnectionPercent);
}

Status MemoryAccount::CheckCharge(size_t bytes, size_t growth) {
  if (limit_ == 0 || bytes <= kTinyBytes) return CheckBuffer(bytes);
  const bool is_small = bytes <= kSmallHolderBytes;
  const size_t charged = charged_ + growth;
  if (charged > share() + (is_small ? share() / kSmallHolderPart : 0)) {
    ++refusals_;
    return {StatusCode::kBusy,
            fmt::format("this store's requests would hold more than {} MiB, a quarter of limits.memory_bytes",
                        share() >> 20)};
  }
  return is_small ? CheckResident(0, kSmallPercent) : CheckResident(kFurtherCopies * charged, kLargePercent);
}

Status MemoryAccount::Charge::Set(size_t bytes) {
  if (account_ != nullptr) {
    if (bytes > bytes_) ORRERY_RETURN_IF_ERROR(account_->CheckCharge(bytes, bytes - bytes_));
    account_->charged_ += bytes - bytes_;
  }
  bytes_ = bytes;
  return Status::Ok();
}

}  // namespace orrery
