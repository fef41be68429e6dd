#pragma once

#include <optional>
#include <string>
#include <vector>

#include "faults/process/interrupt.h"
#include "faults/serve/loopback.h"
#include "faults/serve/pacer.h"
#include "faults/serve/recording_file.h"
#include "faults/serve/traffic.h"
#include "faults/serve/user_command.h"

namespace orrery::faults {

/// A Program that serves real clients in real time. It starts the command at the first tick and records all input
/// before it is injected. It ends with the command, on SIGINT, SIGTERM or SIGHUP, or when the recording cannot be
/// written.
class LiveProgram final : public Program {
 public:
  /// Without a `command`, the first tick prints `environment` instead. `recording` outlives the program.
  LiveProgram(Loopback loopback, RecordingWriter& recording, std::vector<std::string> command,
              std::vector<std::string> environment);

  bool Exchange(uint64_t tick, const std::vector<ClusterOutput>& output, std::vector<ProgramInput>& input) override;
  /// Closes the sockets and stops the command if it still runs. Blocks.
  void Stop();

  /// As ServeEnding::last_tick.
  uint64_t last_tick() const { return last_tick_; }
  std::optional<int> exit_code() const { return process_.exit_code(); }
  /// Why the command could not be started.
  const Status& start_error() const { return start_error_; }

 private:
  void Begin();
  void WaitFor(uint64_t tick);
  bool HasEnded(uint64_t tick);

  Loopback loopback_;
  RecordingWriter& recording_;
  const std::vector<std::string> command_;
  const std::vector<std::string> environment_;
  InterruptWatch interrupts_;
  std::optional<Duration> interrupted_at_;
  UserCommand process_;
  Status start_error_;
  Pacer pacer_;
  Duration began_{};
  Duration next_warning_ = seconds(1);
  uint64_t last_tick_ = 0;
};

}  // namespace orrery::faults
