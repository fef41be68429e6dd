#pragma once

#include <cstdint>
#include <string_view>

#include "api/proto/kvrpcpb.pb.h"
#include "api/timestamp.h"
#include "runtime/base/status.h"

namespace orrery {

/// Why a transaction cannot go on, where the status code alone does not tell. After each of them it had no effect; all
/// but kAlreadyExists and kRefused are worth beginning anew.
enum class TransactionFailure : uint8_t {
  kNone,
  kConflict,    ///< kConflict: somebody committed to one of its keys since it began.
  kDeadlock,    ///< kConflict: it would wait for somebody who waits for it.
  kRolledBack,  ///< kConflict: others rolled it back, because it had not been heard of for longer than its locks live.
  kAlreadyExists,  ///< kAlreadyExists: a key to insert is there.
  kRefused,        ///< kInvalidArgument: the store found the request senseless; its words say why.
};
std::string_view TransactionFailureName(TransactionFailure failure);

/// An error of a store about one key, but for a lock in the way, as clients react to it.
struct KeyFailure {
  TransactionFailure failure = TransactionFailure::kNone;
  Status status;
  bool read_too_old = false;  ///< With kRefused: the GC safe point has passed the timestamp of the read.
};
/// Requires: !error.has_locked().
KeyFailure FailureOf(const kvrpcpb::KeyError& error);
/// The GC safe point has passed the start of a transaction that has not committed.
KeyFailure TooOldFailure();

/// kTimeout: who waited for this lock has no more time.
Status StayedLocked(const kvrpcpb::LockInfo& lock);

}  // namespace orrery
