#include "sim/crash/call_stack.h"

#include <backtrace.h>
#include <cxxabi.h>
#include <dlfcn.h>
#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <memory>

// The linker's marks of the program's first byte and of the end of its code.
extern "C" const char __executable_start[], etext[];  // NOLINT(bugprone-reserved-identifier)

namespace orrery::sim {
namespace {

using Owner = StackFrame::Owner;

constexpr size_t kFramesShown = 12;
constexpr std::string_view kSystemObjects[] = {"libc.so",  "libm.so",    "libstdc++", "libgcc_s",
                                               "ld-linux", "linux-vdso", "libboost_"};
constexpr std::string_view kSystemFunctions[] = {"std::", "__", "fmt::", "boost::", "operator"};
/// Functions that many callers fail in, each for a reason of its own.
constexpr std::string_view kHelperFunctions[] = {
    "orrery::AssertionFailed", "orrery::Result::",    "orrery::Status::",    "orrery::Fiber::",
    "orrery::Scheduler::",     "orrery::WaitQueue::", "orrery::Cancelled::", "orrery::FunctionRef::",
    "orrery::Callback::",      "orrery::Condition::", "orrery::sim::Report", "orrery::sim::NoteTermination",
    "orrery::sim::Watchdog"};
constexpr std::string_view kReportingFiles[] = {
    "call_stack.cc:", "crash_report.cc:", "watchdog.cc:", "os_interposer.cc:", "hooks.cc:"};

bool BeginsWithAny(std::string_view text, std::span<const std::string_view> beginnings) {
  return std::ranges::any_of(beginnings, [text](std::string_view beginning) { return text.starts_with(beginning); });
}

std::string_view WithoutFolders(std::string_view path) {
  return path.substr(path.rfind('/') + 1);
}

/// A frame that cannot be named stays without a name.
void IgnoreBacktraceError(void* /*data*/, const char* /*message*/, int /*number*/) {}

/// An address has a frame for each function that was inlined there, and last one for the function that holds them.
std::vector<StackFrame> FramesAt(backtrace_state* state, uintptr_t address) {
  std::vector<StackFrame> frames;
  const auto add_frame = [](void* data, uintptr_t, const char* file, int line, const char* function) {
    StackFrame& frame = static_cast<std::vector<StackFrame>*>(data)->emplace_back();
    if (function != nullptr) frame.function = PlainFunctionName(function);
    if (file == nullptr) return 0;
    frame.path = file;
    frame.source = fmt::format("{}:{}", WithoutFolders(file), line);
    if (frame.function == "operator") frame.function = fmt::format("a lambda of {}", WithoutFolders(file));
    if (std::string_view(file).find("/include/c++/") != std::string_view::npos) frame.owner = Owner::kSystem;
    return 0;
  };
  backtrace_pcinfo(state, address, add_frame, IgnoreBacktraceError, &frames);
  if (frames.empty()) frames.emplace_back();
  // The debug information lacks the scope of a function that only its own file can call.
  const auto rename = [](void* data, uintptr_t, const char* symbol, uintptr_t, uintptr_t) {
    if (symbol != nullptr) static_cast<StackFrame*>(data)->function = PlainFunctionName(symbol);
  };
  backtrace_syminfo(state, address, rename, IgnoreBacktraceError, &frames.back());
  Dl_info program = {};
  Dl_info object = {};
  dladdr(reinterpret_cast<void*>(&IgnoreBacktraceError), &program);
  dladdr(reinterpret_cast<void*>(address), &object);  // NOLINT(performance-no-int-to-ptr)
  const std::string_view file = WithoutFolders(object.dli_fname == nullptr ? "unknown" : object.dli_fname);
  for (StackFrame& frame : frames) {
    if (frame.source.empty()) frame.source = file;
    if (BeginsWithAny(file, kSystemObjects) || BeginsWithAny(frame.function, kSystemFunctions)) {
      frame.owner = Owner::kSystem;
    }
    if (frame.owner != Owner::kSystem && object.dli_fbase != program.dli_fbase) frame.owner = Owner::kLibrary;
  }
  return frames;
}

std::string Demangled(const char* symbol) {
  const std::unique_ptr<char, void (*)(void*)> text(abi::__cxa_demangle(symbol, nullptr, nullptr, nullptr), std::free);
  return text == nullptr ? symbol : text.get();
}

std::string WithoutDetails(std::string name) {
  constexpr std::string_view kAnonymous = "(anonymous namespace)::";
  for (size_t at = 0; (at = name.find(kAnonymous)) != std::string::npos;) name.erase(at, kAnonymous.size());
  std::string plain;
  int depth = 0;
  for (const char c : name) {
    if (depth == 0 && (c == '(' || c == '[' || c == '.')) break;
    if (c == '<' || c == '>') {
      depth += c == '<' ? 1 : -1;
    } else if (depth == 0 && c == ' ' && !plain.ends_with("operator")) {
      plain.clear();  // That was the type of the result.
    } else if (depth == 0) {
      plain += c;
    }
  }
  return plain;
}

}  // namespace

void CallStack::Capture() {
  size_ = 0;
  const auto add = [](void* data, uintptr_t address) {
    auto& stack = *static_cast<CallStack*>(data);
    stack.addresses_[stack.size_++] = address;
    return stack.size_ == stack.addresses_.size() ? 1 : 0;
  };
  backtrace_simple(nullptr, 1, add, IgnoreBacktraceError, this);
}

std::vector<StackFrame> CallStack::Frames() const {
  std::vector<StackFrame> frames;
  for (const std::vector<StackFrame>& at_address : FramesAtEach({addresses_.data(), size_})) {
    frames.insert(frames.end(), at_address.begin(), at_address.end());
  }
  return frames;
}

std::vector<std::vector<StackFrame>> FramesAtEach(std::span<const uintptr_t> addresses) {
  std::vector<std::vector<StackFrame>> frames(addresses.size());
  // The library cannot free a state, and a process describes one failure.
  backtrace_state* const state = backtrace_create_state("/proc/self/exe", 0, IgnoreBacktraceError, nullptr);
  for (size_t i = 0; state != nullptr && i < addresses.size(); ++i) frames[i] = FramesAt(state, addresses[i]);
  return frames;
}

std::optional<uintptr_t> OffsetInProgram(uintptr_t address) {
  if (address < AddressInProgram(0) || address >= reinterpret_cast<uintptr_t>(etext)) return std::nullopt;
  return address - AddressInProgram(0);
}

uintptr_t AddressInProgram(uintptr_t offset) {
  return reinterpret_cast<uintptr_t>(__executable_start) + offset;
}

CallStack& LastThrowOfModule() {
  static CallStack stack;  // lint: allow(global) the C++ runtime throws, and knows no object of ours
  return stack;
}

std::string PlainFunctionName(const char* symbol) {
  return WithoutDetails(std::string_view(symbol).starts_with("_Z") ? Demangled(symbol) : symbol);
}

std::string PlainTypeName(const std::type_info& type) {
  return WithoutDetails(Demangled(type.name()));
}

std::vector<StackFrame> TellingFrames(std::span<const StackFrame> frames, bool of_module) {
  const auto may_begin = [of_module](const StackFrame& frame) {
    if (of_module) return !frame.function.starts_with("orrery::");  // Such as Result, from an installed header.
    if (BeginsWithAny(frame.function, kHelperFunctions) || BeginsWithAny(frame.source, kReportingFiles)) return false;
    // Without its source, a function that the simulator replaces in the C library is known by its lack of a scope.
    return frame.function.find("::") != std::string::npos || frame.source.find(':') != std::string::npos;
  };
  std::vector<StackFrame> telling;
  for (const StackFrame& frame : frames) {
    const bool is_shown = of_module ? frame.owner == Owner::kLibrary : frame.owner != Owner::kSystem;
    if (is_shown && !frame.function.empty() && (!telling.empty() || may_begin(frame))) telling.push_back(frame);
  }
  return telling;
}

std::string PlaceWithCaller(std::span<const StackFrame> frames) {
  const std::string& innermost = frames.front().function;
  const auto caller = std::ranges::find_if(frames, [&innermost](const StackFrame& frame) {
    return frame.function != innermost && !frame.function.starts_with("orrery::") &&
           !frame.function.starts_with("a lambda");
  });
  return caller == frames.end() ? innermost : innermost + " < " + caller->function;
}

std::string PlaceOfOverflow(std::span<const StackFrame> frames) {
  constexpr size_t kRecursionFramesMin = 3;
  std::map<std::string, size_t> counts;
  for (const StackFrame& frame : frames) ++counts[frame.function];
  const auto first = std::ranges::find_if(counts, [](const auto& each) { return each.second >= kRecursionFramesMin; });
  return first == counts.end() ? frames.front().function : first->first;
}

std::string FramesText(std::span<const StackFrame> frames) {
  std::string text;
  for (const StackFrame& frame : frames.first(std::min(frames.size(), kFramesShown))) {
    text += fmt::format("\n  at {} ({})", frame.function, frame.source);
  }
  return text;
}

}  // namespace orrery::sim
