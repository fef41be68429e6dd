#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "api/access/rights.h"

namespace orrery {

/// The authenticated identity of a connection.
struct Principal {
  std::string user = {};  ///< Empty if the peer is a store, or has not authenticated.
  bool is_store = false;
  /// The salt of the password that the client logged in with, or empty if it gave none. The login ends when the user's
  /// salt changes.
  Bytes password_salt = {};
  /// True if the client gave the password of redis.password_file, which is the only way to become the user `default`.
  bool gave_redis_password = false;
};

/// A store's access control, as the front ends of its protocols see it.
class Authority {
 public:
  virtual ~Authority() = default;

  /// Returns the principal's current rights, never null. Fails with AccessDenied if it is anonymous, its user is
  /// unknown or its password has changed; kUnavailable if the store has not received the users yet. Does not suspend.
  virtual Result<std::shared_ptr<const Rights>> RightsOf(const Principal& principal) const = 0;
  /// The revision of the users and roles, never 0. Two stores have the same one only if they grant the same rights.
  /// Does not suspend.
  virtual uint64_t Revision() const { return 1; }
  /// Verifies a password. AccessDenied does not say whether the user exists; the audit log does. kUnavailable if the
  /// store has not received the users yet; kBusy. `from` names the connection in the audit log. Suspends.
  virtual Result<Principal> LogIn(ByteView user, ByteView password, std::string_view from) = 0;
  /// Records a refused action in the audit log. `action` must hold no secret. Does not suspend.
  virtual void AuditRefusal(std::string_view action, const Status& why) = 0;
  /// Records an admitted administrative change in the audit log. `action` must hold no secret. Does not suspend.
  virtual void AuditChange(const Principal& principal, std::string_view action) = 0;
};

}  // namespace orrery
