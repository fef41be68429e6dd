#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <typeinfo>
#include <vector>

/// Call stacks of this process, with the names of their functions. Nothing here suspends.
namespace orrery::sim {

/// One function of a call stack. A function that was inlined has a frame of its own if there is debug information.
struct StackFrame {
  enum class Owner : uint8_t {
    kProgram,  ///< The simulator, with the stores and what it links statically.
    kSystem,   ///< The C and C++ libraries, with their headers.
    kLibrary,  ///< Any other shared library, such as a module.
  };

  std::string function;  ///< As PlainFunctionName gives it; empty if it is not known.
  std::string source;    ///< "file.cc:12", or else the name of the program or library.
  Owner owner = Owner::kProgram;
  std::string path = {};  ///< The source file with its folders; empty without debug information.
};

/// The addresses of a call stack, the innermost first.
class CallStack {
 public:
  /// Replaces the addresses by those of the caller's stack. If that is damaged it may crash, and then keeps the
  /// addresses that it has found. Safe in a signal handler.
  void Capture();
  /// Reads the program's files, and needs more stack than a fiber has.
  std::vector<StackFrame> Frames() const;

 private:
  std::array<uintptr_t, 96> addresses_ = {};
  size_t size_ = 0;
};

/// The frames at each address of this process, the innermost first. It has the same needs as CallStack::Frames.
std::vector<std::vector<StackFrame>> FramesAtEach(std::span<const uintptr_t> addresses);

/// The distance in bytes of an address from the program's first byte, which is the same in every process. Nothing if
/// the address is outside the program's code, for example in a shared library.
std::optional<uintptr_t> OffsetInProgram(uintptr_t address);
/// The inverse of OffsetInProgram.
uintptr_t AddressInProgram(uintptr_t offset);

/// Where a module's code last threw an exception. Empty in a build with a sanitizer.
CallStack& LastThrowOfModule();

/// The name of a function without its result, parameters and template arguments, which a rebuild may change.
/// A lambda has the name of the function around it. `symbol` may be mangled. Pure.
std::string PlainFunctionName(const char* symbol);
/// The name of a type without its template arguments. Pure.
std::string PlainTypeName(const std::type_info& type);

/// The frames that tell a reader what happened: a module's own, or else the program's and its libraries'. It leaves out
/// the innermost ones that only detect or report the failure. Pure.
std::vector<StackFrame> TellingFrames(std::span<const StackFrame> frames, bool of_module);
/// "Require < Sell::Run": the innermost of a module's telling frames, and the module's function that called it. Code
/// that aborts or throws on purpose is often a helper with many callers. Requires: there is a frame. Pure.
std::string PlaceWithCaller(std::span<const StackFrame> frames);
/// Names an overflow of the stack, whose innermost function is a matter of chance: the first in the alphabet of the
/// functions that recur, or else the innermost. Requires: there is a frame. Pure.
std::string PlaceOfOverflow(std::span<const StackFrame> frames);
/// A line break and "  at FUNCTION (SOURCE)" for each of the first frames. Pure.
std::string FramesText(std::span<const StackFrame> frames);

}  // namespace orrery::sim
