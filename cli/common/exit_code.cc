#include "cli/common/exit_code.h"

#include "api/access/access_denied.h"
#include "runtime/base/escape.h"

namespace orrery::cli {

int ExitCodeOf(const Status& status) {
  if (IsAccessDenied(status)) return kExitRefused;
  switch (status.code()) {
    case StatusCode::kOk: return kExitOk;
    case StatusCode::kInvalidArgument:
    case StatusCode::kTooLarge: return kExitUsage;
    case StatusCode::kNotFound: return kExitAbsent;
    case StatusCode::kUnknownOutcome: return kExitUnknown;
    case StatusCode::kCorruption:
    case StatusCode::kIoError:
    case StatusCode::kNoSpace: return kExitStorage;
    case StatusCode::kWrongTarget:
    case StatusCode::kNotMember:
    case StatusCode::kConflict:
    case StatusCode::kAlreadyExists:
    case StatusCode::kVersionMismatch: return kExitRefused;
    default: return kExitUnavailable;
  }
}

std::string ErrorLine(const Status& status) {
  return EscapeLine(IsAccessDenied(status) ? std::string(status.message()) : status.ToString());
}

}  // namespace orrery::cli
