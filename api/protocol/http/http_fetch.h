#pragma once

#include <string_view>

#include "api/protocol/http/http_message.h"
#include "runtime/base/time.h"

namespace orrery {

struct Runtime;

/// Asks another process for a page: `address` is "host:port", `target` a path and, behind a "?", a query. Suspends.
/// kUnavailable, kTimeout, kClosed; kTooLarge beyond `bytes_max`; kInvalidArgument: it does not speak HTTP.
Result<HttpResponse> FetchPage(Runtime& runtime, std::string_view address, std::string_view target, size_t bytes_max,
                               Deadline deadline);

}  // namespace orrery
