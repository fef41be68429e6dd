#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "runtime/base/status.h"

/// The bounds that keep etcd's clients from delaying timestamps, which share the log and the event loop with them, and
/// the refusals in etcd's words, which its clients compare exactly.
namespace orrery {

/// Of the live keys, as EtcdUsage counts.
inline constexpr size_t kEtcdBytesMax = size_t{16} << 20;
/// Also bounds the largest deletion, which is one log entry.
inline constexpr size_t kEtcdKeyBytesMax = size_t{4} << 20;
/// Of the versions that are not live. The oldest are compacted beyond it.
inline constexpr size_t kEtcdHistoryBytesMax = size_t{32} << 20;
inline constexpr size_t kEtcdRequestBytesMax = size_t{3} << 19;
inline constexpr size_t kEtcdResponseBytesMax = 2 * kEtcdBytesMax;
/// A request that has looked at so many keys begins no further range: all others wait for it.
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
