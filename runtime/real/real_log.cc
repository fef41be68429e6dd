#include "runtime/real/real_log.h"

#include <spdlog/logger.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/rotating_file_sink.h>
#include <spdlog/sinks/stdout_sinks.h>

#include <algorithm>
#include <filesystem>
#include <utility>
#include "runtime/audit_component.h"
#include "runtime/base/escape.h"
#include "runtime/real/private_file.h"

namespace orrery {
namespace {

spdlog::level::level_enum SpdLevel(LogLevel level) {
  switch (level) {
    case LogLevel::kDebug: return spdlog::level::debug;
    case LogLevel::kInfo: return spdlog::level::info;
    case LogLevel::kWarn: return spdlog::level::warn;
    case LogLevel::kError: return spdlog::level::err;
  }
  ORRERY_UNREACHABLE("log level");
}

/// Requires: valid UTF-8 without control characters, as EscapeLine returns it.
std::string InJsonString(std::string_view line) {
  std::string quoted;
  for (const char c : line) {
    if (c == '"' || c == '\\') quoted += '\\';
    quoted += c;
  }
  return quoted;
}

/// A log holds keys, and the arguments of audited calls. The handler also runs at each rotation.
spdlog::file_event_handlers PrivateLogFiles() {
  spdlog::file_event_handlers handlers;
  handlers.before_open = [](const spdlog::filename_t& path) {
    std::error_code left_to_spdlog;
    std::filesystem::create_directories(std::filesystem::path(path).parent_path(), left_to_spdlog);
    CreatePrivateFile(path);
  };
  return handlers;
}

}  // namespace

Result<std::unique_ptr<RealLog>> RealLog::Open(const LogOptions& options) {
  try {
    spdlog::sink_ptr sink;
    if (options.path.empty()) {
      sink = std::make_shared<spdlog::sinks::stderr_sink_mt>();
    } else {
      sink = std::make_shared<spdlog::sinks::rotating_file_sink_mt>(options.path, options.file_bytes_max,
                                                                    options.files_max, false, PrivateLogFiles());
    }
    const char* pattern = options.json ? R"({"time":"%Y-%m-%dT%H:%M:%S.%fZ",%v})" : "%Y-%m-%dT%H:%M:%S.%fZ %-5l %v";
    sink->set_formatter(std::make_unique<spdlog::pattern_formatter>(pattern, spdlog::pattern_time_type::utc));
    auto logger = std::make_shared<spdlog::logger>("orrery", std::move(sink));
    logger->set_level(spdlog::level::debug);
    // Each line at once: what a process said last is what one looks for when it was killed. Only debugging says much.
    logger->flush_on(spdlog::level::info);
    std::unique_ptr<RealLog> log(new RealLog(options, std::move(logger)));
    if (options.slow_path.empty()) return log;
    LogOptions slow = options;
    slow.level = LogLevel::kDebug;
    slow.path = std::exchange(slow.slow_path, "");
    ORRERY_ASSIGN_OR_RETURN(log->slow_, Open(slow));
    return log;
  } catch (const spdlog::spdlog_ex& error) {
    return Status(StatusCode::kIoError, "log " + options.path + ": " + error.what());
  }
}

RealLog::RealLog(const LogOptions& options, std::shared_ptr<spdlog::logger> logger)
    : options_(options),
      level_(options.level),
      name_(options.name.empty() ? "" : options.name + " "),
      logger_(std::move(logger)) {}

RealLog::~RealLog() {
  logger_->flush();
}

void RealLog::Write(LogLevel level, std::string_view component, std::string_view message) {
  if (!Enabled(level) && component != kAuditComponent) return;
  if (slow_ != nullptr && component == kSlowComponent) return slow_->Write(level, component, message);
  const std::string line = EscapeLine(message);
  const std::lock_guard lock(mutex_);
  if (options_.json) {
    return logger_->log(SpdLevel(level), R"("level":"{}","process":"{}","component":"{}","message":"{}")",
                        kLogLevelNames[static_cast<size_t>(level)], InJsonString(EscapeLine(options_.name)), component,
                        InJsonString(line));
  }
  logger_->log(SpdLevel(level), "{}[{}] {}", name_, component, line);
}

void RealLog::Reopen() {
  for (RealLog* log : {this, slow_.get()}) {
    if (log == nullptr || log->options_.path.empty()) continue;
    LogOptions own = log->options_;
    own.slow_path.clear();
    const Result<std::unique_ptr<RealLog>> fresh = Open(own);
    if (!fresh.ok()) {
      Write(LogLevel::kError, "process", "cannot reopen: " + fresh.status().ToString());
      continue;
    }
    const std::lock_guard lock(log->mutex_);
    log->logger_.swap((*fresh)->logger_);
  }
}

}  // namespace orrery
