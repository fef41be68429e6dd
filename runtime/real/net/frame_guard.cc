#include "runtime/real/net/frame_guard.h"

#include <sys/syscall.h>
#include <ucontext.h>
#include <unistd.h>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <utility>

namespace orrery {
namespace {

struct StackFrame {
  uintptr_t caller = 0;
  uintptr_t return_address = 0;
};
alignas(16) constexpr StackFrame kLastFrame;

/// A signal has one handler in the whole process.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
std::atomic<void (*)(int, siginfo_t*, void*)> guarded_handler;

/// The kernel reads the mask before it rejects the operation.
bool IsReadableWord(uintptr_t address) {
  return address != 0 && syscall(SYS_rt_sigprocmask, -1, address, nullptr, sizeof(uint64_t)) != 0 && errno == EINVAL;
}

/// Goes at least as far as gperftools would.
[[gnu::no_sanitize_address]] bool IsReadableChain(uintptr_t frame) {
  constexpr int kFramesMax = 256;
  constexpr uintptr_t kFrameBytesMax = uintptr_t{128} << 10;
  for (int depth = 0; depth < kFramesMax; ++depth) {
    if (frame % alignof(StackFrame) != 0) return depth > 0;
    if (!IsReadableWord(frame) || !IsReadableWord(frame + sizeof(uintptr_t))) return false;
    const uintptr_t caller = reinterpret_cast<const StackFrame*>(frame)->caller;  // NOLINT(performance-no-int-to-ptr)
    if (caller - frame > kFrameBytesMax) break;
    frame = caller;
  }
  return true;
}

void OnProfilerSignal(int number, siginfo_t* info, void* context) {
  const int error = errno;
#if defined(__x86_64__)
  auto& frame = static_cast<ucontext_t*>(context)->uc_mcontext.gregs[REG_RBP];
#else
  auto& frame = static_cast<ucontext_t*>(context)->uc_mcontext.regs[29];
#endif
  auto interrupted = frame;
  if (!IsReadableChain(static_cast<uintptr_t>(frame))) frame = reinterpret_cast<decltype(interrupted)>(&kLastFrame);
  guarded_handler.load()(number, info, context);
  frame = interrupted;
  errno = error;
}

}  // namespace

void GuardProfilerFrames() {
  struct sigaction action {};
  sigaction(SIGPROF, nullptr, &action);
  if ((action.sa_flags & SA_SIGINFO) == 0 || action.sa_sigaction == &OnProfilerSignal) return;
  guarded_handler = std::exchange(action.sa_sigaction, &OnProfilerSignal);
  sigaction(SIGPROF, &action, nullptr);
}

}  // namespace orrery
