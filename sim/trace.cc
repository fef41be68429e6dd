#include "sim/trace.h"

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace orrery::sim {
namespace {

/// Replaces the words that are keys of `names`, unless they follow a slash.
std::string Renamed(std::string_view text, const std::map<std::string, std::string, std::less<>>& names) {
  std::string renamed;
  while (!text.empty()) {
    const size_t end = std::min(text.find_first_of(" ,/>-"), text.size());
    const auto name = renamed.ends_with('/') ? names.end() : names.find(text.substr(0, end));
    renamed += name == names.end() ? text.substr(0, end) : name->second;
    renamed += text.substr(end, 1);
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return renamed;
}

}  // namespace

std::string FormatSeconds(int64_t nanos) {
  return fmt::format("{}.{:09}", nanos / 1'000'000'000, nanos % 1'000'000'000);
}

Result<std::unique_ptr<Trace>> Trace::Open(const std::string& path, LogLevel log_level) {
  std::FILE* file = path == "-" ? stdout : std::fopen(path.c_str(), "w");
  if (file == nullptr) {
    return Status(StatusCode::kIoError, fmt::format("cannot write the trace {}: {}", path, std::strerror(errno)));
  }
  return std::unique_ptr<Trace>(new Trace(file, path, log_level));
}

Trace::~Trace() {
  (void)Close();
}

void Trace::Note(bool written) {
  if (!written && error_ == 0) error_ = errno;
}

void Trace::Line(int64_t time_nanos, uint64_t number, std::string_view actor, std::string_view kind,
                 std::string_view text) {
  const std::string renamed_actor = Renamed(actor, process_names_);
  actor = renamed_actor;
  std::string renamed_text;
  if (kind == "delivery" || kind == "disconnect" || kind == "fault" || actor == "nemesis") {
    renamed_text = Renamed(text, process_names_);
    text = renamed_text;
  }
  while (text.ends_with('\n')) text.remove_suffix(1);
  std::string line = fmt::format("{:>15} {:>9} {:<18} {:<10} {}\n", FormatSeconds(time_nanos),
                                 number == 0 ? "-" : std::to_string(number), actor, kind, text);
  std::replace(line.begin(), line.end() - 1, '\n', ' ');  // Users' text must not begin a line of its own.
  if (text_ != nullptr) {
    text_->append(line);
  } else {
    Note(std::fwrite(line.data(), 1, line.size(), file_) == line.size());
  }
}

void Trace::Flush() {
  if (file_ != nullptr) Note(std::fflush(file_) == 0);
}

Status Trace::Close() {
  Flush();
  if (file_ != nullptr && file_ != stdout) Note(std::fclose(file_) == 0);
  file_ = nullptr;
  if (error_ == 0) return Status::Ok();
  return Status(error_ == ENOSPC ? StatusCode::kNoSpace : StatusCode::kIoError,
                fmt::format("cannot write the trace {}: {}", path_, std::strerror(error_)));
}

}  // namespace orrery::sim
