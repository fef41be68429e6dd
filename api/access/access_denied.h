#pragma once

#include <string>
#include <string_view>

#include "runtime/base/status_wire.h"

/// The error with which access control refuses a request.
namespace orrery {

/// Returns an access-denied error with the explanation `why`. The refused request had no effect, and a retry does not
/// help.
inline Status AccessDenied(std::string_view why) {
  return {StatusCode::kInvalidArgument, StatusReason::kAccessDenied, std::string(kAccessDenied).append(why)};
}

inline bool IsAccessDenied(const Status& status) {
  return status.reason() == StatusReason::kAccessDenied;
}

}  // namespace orrery
