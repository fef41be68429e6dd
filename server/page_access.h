#pragma once

#include <optional>

#include "api/protocol/http/http_message.h"

namespace orrery {

class AccessControl;

/// The answer to a request that may not see its page (401, 403 or 503); nullopt if it may. The caller is the user of
/// its Basic authorization, or else of its certificate. `access` is null where access control is off. Suspends.
std::optional<HttpResponse> RefusePage(AccessControl* access, const HttpRequest& request);

}  // namespace orrery
