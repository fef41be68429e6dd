#pragma once

#include <string>
#include <string_view>

#include "runtime/base/status.h"

/// Encodes the errors that pass between processes. The protocols have no field for a reason, so the one reason that
/// travels is spelled at the start of the message. Only code that encodes or decodes a reply uses this. Nothing here
/// suspends.
namespace orrery {

/// Part of the wire format: never change it.
inline constexpr std::string_view kAccessDenied = "access denied: ";

/// The message to send. It begins with kAccessDenied if and only if that is the reason.
inline std::string MessageForWire(const Status& status) {
  const bool denied = status.reason() == StatusReason::kAccessDenied;
  if (status.message().starts_with(kAccessDenied) == denied) return std::string(status.message());
  return std::string(denied ? kAccessDenied : "error: ").append(status.message());
}

/// The error that another process has sent. Requires: code != kOk.
inline Status StatusFromWire(StatusCode code, std::string message) {
  const bool denied = code == StatusCode::kInvalidArgument && message.starts_with(kAccessDenied);
  return {code, denied ? StatusReason::kAccessDenied : StatusReason::kNone, std::move(message)};
}

}  // namespace orrery
