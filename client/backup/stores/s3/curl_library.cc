#include "client/backup/stores/s3/curl_library.h"

#include <dlfcn.h>

namespace orrery::backup {
namespace {

void* CurlHandle() {
  static void* const handle = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
  return handle;
}

}  // namespace

Status LoadCurl() {
  // The newest function in use.
  if (CurlHandle() != nullptr && dlsym(CurlHandle(), "curl_easy_header") != nullptr) return Status::Ok();
  return {StatusCode::kInvalidArgument, "S3 needs libcurl.so.4 of version 7.85 or later: install the package libcurl4"};
}

void* CurlFunction(const char* name) {
  ORRERY_ASSERT(CurlHandle() != nullptr);
  void* const function = dlsym(CurlHandle(), name);
  ORRERY_ASSERT_THAT(function != nullptr, name);
  return function;
}

}  // namespace orrery::backup
