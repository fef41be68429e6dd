#pragma once

#include <map>

#include "api/proto/accesspb.pb.h"
#include "runtime/fiber/mutex.h"
#include "server/store_config.h"

namespace orrery {

struct Runtime;

/// Compares passwords with their hashes, away from the event loop and one at a time, so that guessing takes one core at
/// most. A password that has matched is recognised again without that work.
class PasswordChecker {
 public:
  /// `derive` must be set.
  PasswordChecker(Runtime& runtime, AuthConfig::DeriveKey derive) : runtime_(runtime), derive_(derive) {}

  /// kBusy: too many others are waiting. Suspends; `hash` is copied for that.
  Result<bool> Matches(ByteView password, accesspb::PasswordHash hash);

 private:
  Runtime& runtime_;
  AuthConfig::DeriveKey derive_;
  Mutex deriving_;
  /// By PasswordHash::key: the key of a single iteration.
  std::map<Bytes, Bytes> matched_;
};

}  // namespace orrery
