#include "sim/crash/crash_report.h"

#include <cxxabi.h>
#include <fmt/core.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <csetjmp>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <exception>

#include "runtime/base/assert.h"
#include "runtime/base/escape.h"
#include "runtime/fiber/fiber.h"
#include "runtime/fiber/sanitizer.h"
#include "sim/crash/call_stack.h"
#include "sim/crash/inside_module.h"
#include "sim/inside_node.h"

namespace orrery::sim {
namespace {

constexpr size_t kSignalStackBytes = size_t{1} << 20;
/// A bad access so close below the beginning of a module's call, or of a fiber, has run off the end of its stack.
constexpr uintptr_t kOverflowBytesMax = uintptr_t{4} << 20;
constexpr size_t kCrashDetailBytesMax = 4096;

enum class ReportStage : uint8_t { kNotBegun, kUnwinding, kWriting };
/// The causes that have a rule of their own for the place.
enum class CrashCause : uint8_t { kOther, kAbort, kHang, kOverflow };

struct CrashState {
  LastWords last_words;
  Crash crash;         ///< As far as an assertion or an exception has described it before its abort().
  std::string detail;  ///< The sentence for people that goes with `crash.event`.
  volatile ReportStage stage = ReportStage::kNotBegun;
  sigjmp_buf unwound = {};
  CallStack stack;
};

CrashState& StateOfCrash() {
  // It is never destroyed, because a module's destructors run last.
  static auto* const state = new CrashState();  // lint: allow(global) signal handlers must find it
  return *state;
}

alignas(16) std::array<char, kSignalStackBytes> signal_stack;  // lint: allow(global) the kernel writes to it

/// The simulator replaces _exit().
[[noreturn]] void EndProcess(ExitCode code) {
  while (true) syscall(SYS_exit_group, static_cast<int>(code));
}

void NoteAssertion(std::string_view condition, std::string_view detail, std::string_view file, int line) {
  CrashState& state = StateOfCrash();
  if (condition == kStaysOffTheSystem) {
    state.crash.event = fmt::format("calls {}", detail);
    state.detail =
        InsideModule::Current() == nullptr
            ? fmt::format("node code called {}", detail)
            : fmt::format(
                  "it called {}. A module takes time and randomness from its Step, uses no threads, sockets, "
                  "files or environment variables, and starts or ends no process",
                  detail);
    return;
  }
  state.crash.event = condition;
  state.crash.assertion_file = file;
  state.detail =
      fmt::format("{}:{}: assertion failed: {}{}{}", file, line, condition, detail.empty() ? "" : ": ", detail);
}

[[noreturn]] void NoteTermination() {
  CrashState& state = StateOfCrash();
  if (const std::type_info* const type = abi::__cxa_current_exception_type(); type != nullptr) {
    state.crash.event = "uncaught " + PlainTypeName(*type);
    state.detail = "nothing caught an exception of the type " + PlainTypeName(*type);
    try {
      throw;
    } catch (const std::exception& error) {
      state.detail += fmt::format(": {}", error.what());
    } catch (...) {  // NOLINT(bugprone-empty-catch): only a std::exception has a text.
    }
  }
  std::abort();
}

std::string DetailOfStall(std::string_view event) {
  return event == kHangs ? "it computes without end, and nothing else can run meanwhile"
                         : "it is blocked in a mutex, a condition variable or another wait. Everything runs on one "
                           "thread, so nothing can wake it. Hold no lock over a call that suspends";
}

std::string PlaceOfCrash(CrashCause cause, const std::vector<StackFrame>& frames, const InsideModule* module) {
  // The innermost function of a hang changes from moment to moment, so a hang belongs to the work that has begun it.
  if (cause == CrashCause::kHang && module == nullptr) {
    return Fiber::Current() == nullptr ? "a callback" : Fiber::Current()->role();
  }
  if (frames.empty()) return std::string(module == nullptr ? "an unknown function" : module->name());
  if (cause == CrashCause::kHang) return frames.back().function;
  if (cause == CrashCause::kOverflow) return PlaceOfOverflow(frames);
  return cause == CrashCause::kAbort && module != nullptr ? PlaceWithCaller(frames) : frames.front().function;
}

/// Not async-signal-safe in the letter: the process is lost anyway, and a second fault ends it at once.
[[noreturn]] void ReportCrashOnce(CrashCause cause, std::string_view event, std::string_view detail) {
  CrashState& state = StateOfCrash();
  if (state.stage == ReportStage::kUnwinding) siglongjmp(state.unwound, 1);  // The stack is damaged.
  Crash& crash = state.crash;
  if (state.stage == ReportStage::kWriting) EndProcess(crash.code);
  orrery_sim_inside_node = 0;
  state.stage = ReportStage::kUnwinding;
  if (sigsetjmp(state.unwound, 0) == 0) state.stack.Capture();
  state.stage = ReportStage::kWriting;
  NodeContext* const node = InsideNode::Current();
  const InsideModule* const module = InsideModule::Current();
  const InsideModule leave_module("", InsideModule::Code::kClient);
  std::signal(SIGALRM, SIG_IGN);  // The watchdog must not take the report for a hang.
  crash.code = node != nullptr || module != nullptr ? ExitCode::kNodeCrashed : ExitCode::kHarness;
  crash.is_of_module = module != nullptr;
  if (crash.event.empty()) {
    crash.event = event;
    state.detail = fmt::format("{}{}", event == kBlocks || event == kHangs ? "" : event, detail);
  }
  const std::vector<StackFrame> frames = TellingFrames(state.stack.Frames(), crash.is_of_module);
  crash.place = PlaceOfCrash(cause, frames, module);
  const std::string who = module != nullptr ? fmt::format("the module's code for {} failed", module->name())
                          : node != nullptr ? "node crashed"
                                            : "harness failed";
  crash.words =
      fmt::format("{}: {}{}", who, EscapeLine(state.detail.substr(0, kCrashDetailBytesMax)), FramesText(frames));
  const std::string where = node == nullptr ? "" : node->DescribeForCrash() + "\n";
  std::fflush(stdout);
  std::fputs(fmt::format("\n{}\n{}", crash.words, where).c_str(), stderr);
  if (node != nullptr) {
    crash.words += "\n" + where.substr(0, where.find('\n'));  // The rest lists every machine.
    node->FlushForCrash();
  }
  const ExitCode code = state.last_words ? state.last_words(crash) : crash.code;
  std::fflush(stderr);
  EndProcess(code);
}

void ReportCrashBySignal(int number, siginfo_t* info, void* /*context*/) {
  const void* const module = InsideModule::Current();
  const auto call_began = reinterpret_cast<uintptr_t>(module != nullptr ? module : Fiber::Current());
  const auto accessed = reinterpret_cast<uintptr_t>(info->si_addr);
  const char* const event = strsignal(number);  // NOLINT(concurrency-mt-unsafe): the simulator has one thread.
  if (number == SIGSEGV && accessed < call_began && call_began - accessed < kOverflowBytesMax) {
    ReportCrashOnce(CrashCause::kOverflow, event, ". It has overflowed the 64 KiB stack of its call");
  }
  ReportCrashOnce(number == SIGABRT ? CrashCause::kAbort : CrashCause::kOther, event, "");
}

void HandleDeadlySignal(int number) {
  struct sigaction action {};
  action.sa_sigaction = ReportCrashBySignal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER;
  sigaction(number, &action, nullptr);
}

}  // namespace

void ReportCrash(std::string_view event) {
  ReportCrashOnce(event == kHangs ? CrashCause::kHang : CrashCause::kOther, event, DetailOfStall(event));
}

void InstallCrashReports(LastWords last_words) {
  StateOfCrash().last_words = std::move(last_words);
  stack_t stack{};
  stack.ss_sp = signal_stack.data();
  stack.ss_size = signal_stack.size();
  sigaltstack(&stack, nullptr);
  SetAssertionHook(NoteAssertion);
  std::set_terminate(NoteTermination);
  HandleDeadlySignal(SIGABRT);
#if !defined(ORRERY_FIBER_ASAN) && !defined(ORRERY_FIBER_TSAN)
  for (const int number : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP}) HandleDeadlySignal(number);
#endif
}

}  // namespace orrery::sim
