#include "txn/coprocessor/context.h"

#include <algorithm>

namespace orrery::cop {
namespace {

enum Flags : uint64_t {
  kIgnoreTruncation = 1,
  kTruncationAsWarning = 2,
  kPadChars = 4,
  kInInsert = 8,
  kInUpdateOrDelete = 16,
  kInSelect = 32,
  kDivisionByZeroAsWarning = 256,
};
enum SqlModes : uint64_t {
  kNoUnsignedSubtraction = 1 << 6,
  kStrictModes = 3 << 21,
  kErrorForDivisionByZero = 1 << 26,
};
constexpr uint64_t kWarningsMax = 64;

}  // namespace

Context::Context(uint64_t flags, uint64_t warnings_max, size_t memory_max, SqlSession session, MemoryAccount* account)
    : session_(std::move(session)),
      flags_(flags),
      ignores_truncation_((flags & kIgnoreTruncation) != 0),
      warns_of_truncation_((flags & kTruncationAsWarning) != 0),
      in_select_((flags & kInSelect) != 0),
      warnings_max_(warnings_max == 0 ? kWarningsMax : std::min<uint64_t>(warnings_max, UINT16_MAX)),
      memory_max_(memory_max),
      memory_left_(memory_max),
      charge_(account) {}

Status Context::Fail(SqlError code, std::string text) {
  failed_ = true;
  failure_ = {.code = code, .text = text};
  return Status(code == SqlError::kOutOfMemory ? StatusCode::kTooLarge : StatusCode::kInvalidArgument, std::move(text));
}

void Context::Warn(SqlError code, std::string text) {
  ++warning_count_;
  if (warnings_.size() < warnings_max_) warnings_.push_back({.code = code, .text = std::move(text)});
}

Status Context::Truncated(std::string text) {
  if (ignores_truncation_) return Status::Ok();
  if (!warns_of_truncation_) return Fail(SqlError::kTruncated, std::move(text));
  Warn(SqlError::kTruncated, std::move(text));
  return Status::Ok();
}

Status Context::DividedByZero() {
  const bool writes = (flags_ & (kInInsert | kInUpdateOrDelete)) != 0;
  const bool strict = (session_.sql_mode & kStrictModes) != 0 && (session_.sql_mode & kErrorForDivisionByZero) != 0;
  if (writes && strict && (flags_ & kDivisionByZeroAsWarning) == 0)
    return Fail(SqlError::kDividedByZero, "Division by 0");
  Warn(SqlError::kDividedByZero, "Division by 0");
  return Status::Ok();
}

bool Context::pads_chars() const {
  return (flags_ & kPadChars) != 0;
}

bool Context::subtracts_signed() const {
  return (session_.sql_mode & kNoUnsignedSubtraction) != 0;
}

Status Context::CheckMemory(size_t bytes) {
  if (bytes > memory_left_) return Fail(SqlError::kOutOfMemory, "Out of memory: the request keeps too many rows");
  const Status room = charge_.Set(std::max(charge_.bytes(), memory_max_ - memory_left_ + bytes));
  return room.ok() ? room : Fail(SqlError::kOutOfMemory, "Out of memory: " + std::string(room.message()));
}

Status Context::TakeForRow(size_t bytes) {
  ORRERY_RETURN_IF_ERROR(TakeMemory(bytes));
  taken_for_row_ += bytes;
  return Status::Ok();
}

Status Context::TakeMemory(size_t bytes) {
  ORRERY_RETURN_IF_ERROR(CheckMemory(bytes));
  memory_left_ -= bytes;
  return Status::Ok();
}

}  // namespace orrery::cop
