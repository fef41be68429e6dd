#include "runtime/real/profile/heap_profiler.h"

#include <dlfcn.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <vector>

#include "runtime/fiber/scheduler.h"
#include "runtime/real/posix_error.h"

namespace orrery {
namespace {

constexpr char kSamplingLibrary[] = "libtcmalloc.so.4";
/// The mean number of bytes between two samples.
constexpr char kSampleVariable[] = "TCMALLOC_SAMPLE_PARAMETER";

// NOLINTBEGIN(concurrency-mt-unsafe): the environment changes only before any thread is started.

bool IsSamplingHeap() {
  return getenv(kSampleVariable) != nullptr && dlsym(RTLD_DEFAULT, "HeapProfilerStart") != nullptr;
}

}  // namespace

Status RestartWithHeapSampling() {
  if (IsSamplingHeap()) return Status::Ok();
  const char* const preloaded = getenv("LD_PRELOAD");
  const std::string earlier = preloaded == nullptr ? "" : std::string(":") + preloaded;
  if (earlier.find(kSamplingLibrary) != std::string::npos && getenv(kSampleVariable) != nullptr) {
    return {StatusCode::kUnavailable, std::string(kSamplingLibrary) + " is missing: install libgoogle-perftools4"};
  }
  setenv("LD_PRELOAD", (kSamplingLibrary + earlier).c_str(), 1);
  setenv(kSampleVariable, "524288", 0);
  // Libraries without frame pointers allocate too, and libunwind does not fit on a fiber's stack.
  setenv("TCMALLOC_STACKTRACE_METHOD", "libgcc", 1);
  std::vector<std::string> words;
  std::ifstream command_line("/proc/self/cmdline", std::ios::binary);
  for (std::string word; std::getline(command_line, word, '\0');) words.push_back(word);
  std::vector<char*> arguments(words.size() + 1, nullptr);
  for (size_t i = 0; i < words.size(); ++i) arguments[i] = words[i].data();
  execv("/proc/self/exe", arguments.data());
  return PosixError("execv", "/proc/self/exe", errno);
}

// NOLINTEND(concurrency-mt-unsafe)

Result<std::string> SampleHeap() {
  return Scheduler::CallOnMainStack([]() -> Result<std::string> {
    // MallocExtension::instance() and MallocExtension::GetHeapSample(std::string*), which the C interface lacks.
    void* const instance = dlsym(RTLD_DEFAULT, "_ZN15MallocExtension8instanceEv");
    void* const sample = dlsym(
        RTLD_DEFAULT, "_ZN15MallocExtension13GetHeapSampleEPNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEE");
    if (!IsSamplingHeap() || instance == nullptr || sample == nullptr) {
      return Status(StatusCode::kUnavailable, "this process does not sample its heap: start it with --heap-profile");
    }
    std::string profile;
    reinterpret_cast<void (*)(void*, std::string*)>(sample)(reinterpret_cast<void* (*)()>(instance)(), &profile);
    return profile;
  });
}

}  // namespace orrery
