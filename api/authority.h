#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "api/rights.h"

namespace orrery {

/// Who a connection has proved to be.
struct Principal {
  std::string user = {};  ///< Empty: a store, or nobody.
  bool is_store = false;
  /// Of the password that it gave: the login ends when that changes. Empty if it gave none.
  Bytes password_salt = {};
  bool gave_redis_password = false;  ///< Only that makes it the user `default`.
};

/// A store's access control, as the front ends of its protocols see it.
class Authority {
 public:
  virtual ~Authority() = default;

  /// As of now; never null. AccessDenied: nobody, an unknown user or a changed password. kUnavailable: the store has
  /// not received the users yet. Does not suspend.
  virtual Result<std::shared_ptr<const Rights>> RightsOf(const Principal& principal) const = 0;
  /// Equal at two stores only if they grant the same rights. Never 0. Does not suspend.
  virtual uint64_t Revision() const { return 1; }
  /// AccessDenied does not say whether the user exists; the audit log does. kUnavailable as above, kBusy. `from` names
  /// the connection in the audit log. Suspends.
  virtual Result<Principal> LogIn(ByteView user, ByteView password, std::string_view from) = 0;
  /// Writes a line to the audit log. `action` holds no secret. Does not suspend.
  virtual void AuditRefusal(std::string_view action, const Status& why) = 0;
  /// The same for an administrative change that was admitted.
  virtual void AuditChange(const Principal& principal, std::string_view action) = 0;
};

}  // namespace orrery
