#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>

#include "runtime/base/status.h"
#include "runtime/log.h"
#include "runtime/real/real_options.h"

namespace spdlog {
class logger;
}  // namespace spdlog

namespace orrery {

/// Log on spdlog: "2026-01-31T12:00:00.123456Z warn  [raft] message", to standard error or to a rotating file.
/// Takes lines from any thread. A message stays one line of UTF-8, whatever bytes it quotes.
class RealLog final : public Log {
 public:
  /// kIoError if the file cannot be opened.
  static Result<std::unique_ptr<RealLog>> Open(const LogOptions& options);
  ~RealLog() override;

  bool Enabled(LogLevel level) const override { return level >= level_.load(std::memory_order_relaxed); }
  void SetLevel(LogLevel level) override { level_.store(level, std::memory_order_relaxed); }
  void Write(LogLevel level, std::string_view component, std::string_view message) override;
  /// Opens the files again by their paths, for logrotate. If that fails, says so in the old file and keeps it.
  /// Blocking.
  void Reopen();

 private:
  RealLog(const LogOptions& options, std::shared_ptr<spdlog::logger> logger);

  const LogOptions options_;
  std::atomic<LogLevel> level_;
  std::string name_;  ///< With a blank after it, or empty.
  std::mutex mutex_;  ///< Guards logger_.
  std::shared_ptr<spdlog::logger> logger_;
  std::unique_ptr<RealLog> slow_;  ///< Null unless slow requests have their own file.
};

}  // namespace orrery
