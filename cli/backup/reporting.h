#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "cli/common/progress.h"
#include "client/backup/job.h"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace orrery::cli {

/// Formats a size for people, such as "812 B" or "3.4 MiB".
std::string SizeText(uint64_t bytes);

CLI::Option* AddRateFlag(CLI::App& command, const char* name, uint64_t& bytes_per_second);
/// Adds --rate and --concurrency.
void AddJobFlags(CLI::App& command, backup::JobOptions& options);

/// Prints a hint if a signal ends the fiber while this object lives. The hint outlives it.
class StopHint {
 public:
  explicit StopHint(std::string_view hint) : hint_(hint) {}
  ~StopHint();
  StopHint(const StopHint&) = delete;
  StopHint& operator=(const StopHint&) = delete;

 private:
  std::string_view hint_;
};

/// Shows a job's progress on standard error: a bar on a terminal, else a line every few seconds.
class JobDisplay {
 public:
  /// Sets options.progress, which must not be called after this object has ended.
  JobDisplay(Runtime& runtime, backup::JobOptions& options);
  JobDisplay(const JobDisplay&) = delete;
  JobDisplay& operator=(const JobDisplay&) = delete;

  void Notice(const std::string& text);
  /// Ends the bar. Returns the seconds since construction.
  double End();

 private:
  void Update(const char* stage, uint64_t done_bytes, uint64_t total_bytes);

  Runtime& runtime_;
  Instant began_;
  Instant next_line_;
  std::string stage_;
  uint64_t total_bytes_ = 0;
  std::optional<cli::Progress> bar_;
};

}  // namespace orrery::cli
