#pragma once

#include <curl/curl.h>

#include "runtime/base/status.h"

/// libcurl is loaded at its first use. Linked in, it and its thirty libraries would cost every `orrery` process several
/// megabytes and milliseconds. Any thread may call these.
namespace orrery::backup {

/// kInvalidArgument if the library is not installed. May be repeated.
Status LoadCurl();
/// Requires: LoadCurl succeeds, and libcurl has the function.
void* CurlFunction(const char* name);

}  // namespace orrery::backup

/// A pointer to that function of libcurl.
#define ORRERY_CURL(function) (reinterpret_cast<decltype(&::function)>(::orrery::backup::CurlFunction(#function)))
