#pragma once

#include <curl/curl.h>

#include "runtime/base/status.h"

/// libcurl is loaded at its first use. Linked in, it and its thirty libraries would cost every `orrery` process several
/// megabytes and milliseconds. Any thread may call these.
namespace orrery::backup {

/// Loads libcurl. Fails with kInvalidArgument if it is not installed or too old. It is safe to call repeatedly.
Status LoadCurl();
/// Returns the address of the libcurl function `name`. Requires: LoadCurl succeeds, and libcurl has the function.
void* CurlFunction(const char* name);

}  // namespace orrery::backup

/// A typed pointer to the libcurl function with this name.
#define ORRERY_CURL(function) (reinterpret_cast<decltype(&::function)>(::orrery::backup::CurlFunction(#function)))
