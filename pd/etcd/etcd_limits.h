#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "runtime/base/status.h"

/// The limits that keep etcd's clients from delaying timestamps, which use the same log and event loop. Also the
/// errors, with etcd's own messages, which its clients compare exactly.
namespace orrery {

/// The limit on the total size of the live keys and their values (EtcdUsage::bytes).
inline constexpr size_t kEtcdBytesMax = size_t{16} << 20;
/// The limit on the total size of the live keys without values. It also bounds a deletion, which is one log entry.
inline constexpr size_t kEtcdKeyBytesMax = size_t{4} << 20;
/// The limit on the total size of obsolete versions. Beyond it, the oldest are compacted.
inline constexpr size_t kEtcdHistoryBytesMax = size_t{32} << 20;
inline constexpr size_t kEtcdRequestBytesMax = size_t{3} << 19;
inline constexpr size_t kEtcdResponseBytesMax = 2 * kEtcdBytesMax;
/// A request that has examined this many keys may begin no further range, because all other requests wait for it.
inline constexpr size_t kEtcdScannedKeysMax = 250'000;
inline constexpr size_t kEtcdLeasesMax = 16384;
inline constexpr int64_t kEtcdTtlSecondsMin = 2;
inline constexpr int64_t kEtcdTtlSecondsMax = 9'000'000'000;

inline Status EtcdError(StatusCode code, const char* words) {
  return {code, std::string("etcdserver: ") + words};
}
inline Status EtcdNoSpace() {
  return EtcdError(StatusCode::kNoSpace, "mvcc: database space exceeded");
}
inline Status EtcdTooManyRequests() {
  return EtcdError(StatusCode::kBusy, "too many requests");
}
inline Status EtcdKeyNotFound() {
  return EtcdError(StatusCode::kInvalidArgument, "key not found");
}
inline Status EtcdLeaseNotFound() {
  return EtcdError(StatusCode::kNotFound, "requested lease not found");
}
inline Status EtcdCompacted() {
  return EtcdError(StatusCode::kCompacted, "mvcc: required revision has been compacted");
}
inline Status EtcdFutureRevision() {
  return EtcdError(StatusCode::kTooLarge, "mvcc: required revision is a future revision");
}
inline Status EtcdNeedsUpgrade() {
  return {StatusCode::kVersionMismatch, "writing through etcd's API needs cluster version 3: see orrery ctl upgrade"};
}

}  // namespace orrery
