#pragma once

#include "api/protocol/http/http_message.h"
#include "runtime/base/function_ref.h"

namespace orrery {

class AccessControl;

/// The answer of `page`, if the caller may see it both before and after it is made; otherwise 401, 403 or 503. The
/// caller is the user of the Basic authorization, or else of the certificate. `access` is null where access control is
/// off. Suspends.
HttpResponse GuardPage(AccessControl* access, const HttpRequest& request, FunctionRef<HttpResponse()> page);

}  // namespace orrery
