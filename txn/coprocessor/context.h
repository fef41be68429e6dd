#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/memory_account.h"
#include "runtime/base/status.h"
#include "txn/coprocessor/sql_time.h"

namespace orrery::cop {

/// MySQL's numbers of the errors that requests can end with.
enum class SqlError : int32_t {
  kUnknown = 1,
  kOutOfMemory = 1038,
  kTruncated = 1292,
  kDividedByZero = 1365,
  kOutOfRange = 1690,
};

struct SqlMessage {
  SqlError code = SqlError::kUnknown;
  std::string text;
};

/// The variables of the client's session that change results.
struct SqlSession {
  TimeZone time_zone = {};
  uint64_t sql_mode = 0;  ///< MySQL's bits.
  int div_precision_increment = 4;
};

/// What goes with one request: how it wants its errors, and those that it met. One fiber uses it.
class Context {
 public:
  /// `flags` as tipb::DAGRequest has them. `warnings_max`: no more are kept; 0: the usual number.
  /// `account` is charged the most that was taken. It may be null, and outlives this.
  Context(uint64_t flags, uint64_t warnings_max, size_t memory_max, SqlSession session = {},
          MemoryAccount* account = nullptr);

  /// Ends the request with an error of SQL's. The status says the same.
  Status Fail(SqlError code, std::string text);
  void Warn(SqlError code, std::string text);
  /// Something was cut off a value to make it a number: ignored, a warning or an error, as the request wants it.
  Status Truncated(std::string text);
  bool in_select() const { return in_select_; }
  /// A warning, or an error in a strict statement that writes.
  Status DividedByZero();
  const SqlSession& session() const { return session_; }
  /// The modes PAD_CHAR_TO_FULL_LENGTH and NO_UNSIGNED_SUBTRACTION.
  bool pads_chars() const;
  bool subtracts_signed() const;

  /// Bytes that a function came to. They live until the next row begins.
  ByteView Keep(Bytes bytes) { return computed_.emplace_back(std::move(bytes)); }
  void BeginRow() {
    computed_.clear();
    GiveMemoryBack(std::exchange(taken_for_row_, 0));
  }
  /// As TakeMemory, until the next row begins: for a result that may be as large as its arguments.
  Status TakeForRow(size_t bytes);

  /// Of what is kept until the answer. kTooLarge, told as an error of SQL's, beyond what a request may take.
  Status TakeMemory(size_t bytes);
  /// Fails like TakeMemory, but takes nothing: for use before a copy is made.
  Status CheckMemory(size_t bytes);
  /// It is kept no longer. Requires: it was taken.
  void GiveMemoryBack(size_t bytes) { memory_left_ += bytes; }
  size_t memory_left() const { return memory_left_; }

  /// The error that the request ended with, if it was one of SQL's.
  const SqlMessage* failure() const { return failed_ ? &failure_ : nullptr; }
  const std::vector<SqlMessage>& warnings() const { return warnings_; }
  uint64_t warning_count() const { return warning_count_; }

 private:
  SqlSession session_;
  uint64_t flags_;
  bool ignores_truncation_;
  bool warns_of_truncation_;
  bool in_select_;
  size_t warnings_max_;
  size_t memory_max_;
  size_t memory_left_;
  MemoryAccount::Charge charge_;
  std::vector<SqlMessage> warnings_;
  std::deque<Bytes> computed_;
  size_t taken_for_row_ = 0;
  uint64_t warning_count_ = 0;
  SqlMessage failure_;
  bool failed_ = false;
};

}  // namespace orrery::cop
