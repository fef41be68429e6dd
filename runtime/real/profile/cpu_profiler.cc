#include "runtime/real/profile/cpu_profiler.h"

#include <dlfcn.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <utility>

#include "runtime/fiber/scheduler.h"
#include "runtime/real/net/frame_guard.h"
#include "runtime/real/posix_error.h"

namespace orrery {
namespace {

std::string PathOfDescriptor(int file) {
  return "/proc/self/fd/" + std::to_string(file);
}

}  // namespace

CpuProfiler::~CpuProfiler() {
  if (file_ >= 0) End();
}

void CpuProfiler::Prepare() {
  setenv("TCMALLOC_STACKTRACE_METHOD", "generic_fp", 0);  // NOLINT(concurrency-mt-unsafe)
}

Status CpuProfiler::Begin() {
  if (file_ >= 0) return Status(StatusCode::kBusy, "another profile is being taken");
  return Scheduler::CallOnMainStack([this] {
    void* const library = dlopen("libprofiler.so.0", RTLD_NOW);
    auto* const start = library == nullptr ? nullptr : dlsym(library, "ProfilerStart");
    auto* const stop = library == nullptr ? nullptr : dlsym(library, "ProfilerStop");
    if (start == nullptr || stop == nullptr) {
      return Status(StatusCode::kUnavailable, "libprofiler.so.0 is missing: install libgoogle-perftools4");
    }
    const int file = memfd_create("profile", MFD_CLOEXEC);
    if (file < 0) return PosixError("memfd_create", "profile", errno);
    if (reinterpret_cast<int (*)(const char*)>(start)(PathOfDescriptor(file).c_str()) == 0) {
      close(file);
      return Status(StatusCode::kUnavailable, "gperftools could not start a profile");
    }
    GuardProfilerFrames();
    file_ = file;
    stop_ = reinterpret_cast<void (*)()>(stop);
    return Status::Ok();
  });
}

std::string CpuProfiler::End() {
  ORRERY_ASSERT(file_ >= 0);
  return Scheduler::CallOnMainStack([this] {
    stop_();
    std::ifstream in(PathOfDescriptor(file_), std::ios::binary);
    std::string profile(std::istreambuf_iterator<char>(in), {});
    close(std::exchange(file_, -1));
    return profile;
  });
}

}  // namespace orrery
