#include "server/store/access/password_checker.h"

#include "api/access/access_policy.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/offload.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kPasswordQueueTimeout = seconds(5);
constexpr size_t kMatchedPasswordsMax = 4096;

/// Takes as long wherever the two differ.
bool AreSameKeys(ByteView a, ByteView b) {
  size_t difference = a.size() ^ b.size();
  for (size_t i = 0; i < a.size() && i < b.size(); ++i) difference |= static_cast<uint8_t>(a[i] ^ b[i]);
  return difference == 0;
}

}  // namespace

Result<bool> PasswordChecker::Matches(ByteView password, accesspb::PasswordHash hash) {
  // HMAC pads its key with zeros, so a password would match with any number of them appended.
  if (password.size() > kPasswordBytesMax || password.ends_with('\0')) return false;
  Bytes quick = Scheduler::CallOnMainStack([&] { return derive_(password, hash.salt(), 1); });
  const auto has_matched = [&] {
    const auto known = matched_.find(hash.key());
    return known != matched_.end() && AreSameKeys(known->second, quick);
  };
  if (has_matched()) return true;
  if (!deriving_.LockUntil(Deadline::After(runtime_.clock.Now(), kPasswordQueueTimeout))) {
    return Status(StatusCode::kBusy, "too many passwords are waiting to be checked");
  }
  const MutexLock lock(deriving_, std::adopt_lock);
  if (has_matched()) return true;  // The connections of a pool log in together.
  Bytes key;
  runtime_.offload.Run(Lane::kRead, [&] { key = derive_(password, hash.salt(), hash.iterations()); });
  if (!AreSameKeys(key, hash.key())) return false;
  if (matched_.size() == kMatchedPasswordsMax) matched_.clear();
  matched_[std::move(*hash.mutable_key())] = std::move(quick);
  return true;
}

}  // namespace orrery
