#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "faults/capsule/capsule.h"
#include "faults/serve/traffic.h"

namespace orrery::faults {

/// Everything but the program's input that a served run depends on.
struct ServeSetup {
  BuildId build;
  std::string scenario_name;
  std::string scenario_text;
  uint64_t seed = 0;
  WallTime wall_epoch;
  std::vector<uint16_t> ports;   ///< Of the endpoints, in their order.
  std::string config_text = {};  ///< Of the cluster.toml that the scenario names, if any.

  bool operator==(const ServeSetup&) const = default;
};

/// How a served run ended.
struct ServeEnding {
  uint64_t last_tick = 0;  ///< The tick at which the program had ended, or the first that the run did not reach.
  std::string signature;
  std::string fingerprint;               ///< Empty after a crash.
  std::optional<int> program_exit_code;  ///< Nothing if there was no command, or the simulator crashed.

  bool operator==(const ServeEnding&) const = default;
};

/// The input that the program sent in one tick.
struct RecordedTick {
  uint64_t tick = 0;
  std::vector<ProgramInput> input;

  bool operator==(const RecordedTick&) const = default;
};

/// A file that `orrery-sim serve` wrote. docs/simulate/serve.md has the format.
struct ServeRecording {
  ServeSetup setup;
  std::vector<RecordedTick> ticks;  ///< Those with input, ascending.
  ServeEnding ending;
};

/// The parts of a recording's content: the setup, any number of ticks, the ending.
Bytes EncodeSetup(const ServeSetup& setup);
Bytes EncodeTick(uint64_t tick, const std::vector<ProgramInput>& input);
Bytes EncodeEnding(const ServeEnding& ending);

/// kInvalidArgument, beginning with `file`, for another format version and for content that is cut or damaged.
Result<ServeRecording> ParseServeRecording(ByteView content, const std::string& file);

/// Whether the file begins like a recording of any format version, however early it is cut. False if it is unreadable.
bool IsServeRecording(const std::string& path);

/// Writes a recording. Parts are written immediately, so that a crash does not lose the input that caused it.
class RecordingWriter {
 public:
  /// Creates or empties the file, which only its owner may read. kConflict if another process is writing it; else
  /// errors as SystemError().
  static Result<std::unique_ptr<RecordingWriter>> Create(const std::string& path);
  ~RecordingWriter();
  RecordingWriter(const RecordingWriter&) = delete;
  RecordingWriter& operator=(const RecordingWriter&) = delete;

  /// Does nothing once a write has failed.
  void Append(ByteView part);
  /// The first error of Append.
  const Status& status() const { return status_; }

 private:
  RecordingWriter(int file, std::string path) : file_(file), path_(std::move(path)) {}

  int file_;
  std::string path_;
  Status status_;
};

}  // namespace orrery::faults
