#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "runtime/base/status.h"
#include "runtime/base/time.h"

namespace orrery::faults {

/// Starts and stops the process of the user's command. It shares this one's terminal, standard streams and process
/// group. This process adopts the command's orphans, and must not wait for children of its own.
class UserCommand {
 public:
  UserCommand() = default;
  ~UserCommand() { Stop(); }
  UserCommand(const UserCommand&) = delete;
  UserCommand& operator=(const UserCommand&) = delete;

  /// Looks `words[0]` up in PATH. `environment` holds "NAME=value". kIoError names the program.
  Status Start(const std::vector<std::string>& words, const std::vector<std::string>& environment);
  /// Does not block.
  bool Running();
  /// Sends SIGTERM if it runs, and SIGKILL if it still does 3 s later. Blocks until it has ended.
  /// If it ran, or a signal has interrupted this process, the same goes for its descendants, except daemons.
  void Stop();
  /// 128 + n if signal n ended it. Nothing unless it was started and has ended.
  std::optional<int> exit_code() const { return exit_code_; }

 private:
  /// The command and the orphans it has left, as far as they are in this session and can be signalled.
  std::set<int> Processes() const;

  int pid_ = -1;
  std::set<int> inherited_;  ///< Children from before the command, such as a shell's `>(tee log)`.
  std::optional<int> exit_code_;
};

/// Blocks the process. A signal may end the wait early.
void SleepRealTime(Duration span);

}  // namespace orrery::faults
