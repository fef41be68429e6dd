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
  /// `derive` is the key derivation function, and must not be null.
  PasswordChecker(Runtime& runtime, AuthConfig::DeriveKey derive) : runtime_(runtime), derive_(derive) {}

  /// Returns whether `password` matches `hash`, or kBusy after waiting 5 s for other checks. Suspends, so it takes a
  /// copy of `hash`.
  Result<bool> Matches(ByteView password, accesspb::PasswordHash hash);

 private:
  Runtime& runtime_;
  AuthConfig::DeriveKey derive_;
  Mutex deriving_;
  /// The passwords that have matched: maps PasswordHash::key to the key derived from the password in one iteration.
  std::map<Bytes, Bytes> matched_;
};

}  // namespace orrery
