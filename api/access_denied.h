#pragma once

#include <string>
#include <string_view>

#include "runtime/base/status.h"

/// How access control refuses a request. TiKV's and Redis' protocols carry errors as text, so the refusal is recognised
/// by these words, which are part of the wire format: never change them.
namespace orrery {

inline constexpr std::string_view kAccessDenied = "access denied: ";

/// The refused attempt had no effect, and retrying does not help.
inline Status AccessDenied(std::string_view why) {
  return {StatusCode::kInvalidArgument, std::string(kAccessDenied).append(why)};
}

inline bool IsAccessDenied(const Status& status) {
  return status.code() == StatusCode::kInvalidArgument && status.message().find(kAccessDenied) != std::string::npos;
}

}  // namespace orrery
