#pragma once

#include <string>
#include <vector>

#include "runtime/base/status.h"

namespace orrery::faults {

/// How a child differs from this process, whose environment it inherits.
struct SpawnOptions {
  std::vector<std::string> environment;  ///< "NAME=value"; replaces an inherited variable.
  int output = -1;                       ///< The descriptor that becomes its standard output; -1: shared.
  int errors = -1;                       ///< The same for standard error.
  bool detached = false;                 ///< It leads a process group of its own, and reads /dev/null.
  bool search_path = false;              ///< A program name without a slash is looked up in PATH.
};

/// Starts the program at `arguments[0]` and returns its process id, which the caller waits for. kIoError.
Result<int> SpawnProcess(std::vector<std::string> arguments, SpawnOptions options);

/// What became of a child process.
struct ChildResult {
  int exit_code = 0;   ///< Of the process; 128 + n if signal n ended it.
  std::string output;  ///< Its standard output.
};

/// A child with its own arguments and some more environment ("NAME=value"); standard error is shared. It begins at
/// once; Wait() ends it. For the harness only.
class ChildProcess {
 public:
  /// kIoError if it could not be started.
  static Result<ChildProcess> Start(const std::vector<std::string>& arguments,
                                    const std::vector<std::string>& environment);
  ChildProcess(ChildProcess&& other) noexcept;
  ChildProcess& operator=(ChildProcess&&) = delete;
  /// Kills it if nobody waited.
  ~ChildProcess();

  /// Reads its output to the end and waits. Blocks.
  ChildResult Wait();

 private:
  ChildProcess(int pid, int output) : pid_(pid), output_(output) {}

  int pid_;
  int output_;
};

}  // namespace orrery::faults
