#include "faults/shrink/answers.h"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>
#include <span>

#include "faults/capsule/files.h"
#include "runtime/base/bytes.h"
#include "workloads/check/history_json.h"

namespace orrery::faults {
namespace {

using check::MicroKind;
using check::MicroOp;

constexpr size_t kApartMax = 4;  ///< More reads or writes in a row than this are told together.

std::string ValueText(const check::History& history, check::Value value) {
  return value.is_nil() ? "nothing" : Printable(history.values().ToString(value));
}

/// "key 3 is 7", "account/000002 is 93".
std::string MicroText(const check::History& history, const MicroOp& micro) {
  const std::string key = (history.values().AsInt(micro.key) ? "key " : "") + ValueText(history, micro.key);
  const std::string value = ValueText(history, micro.value);
  const std::string expected = ValueText(history, micro.expected);
  switch (micro.kind) {
    case MicroKind::kRead: return fmt::format("{} is {}", key, value);
    case MicroKind::kReadList: {
      const std::string described = history.DescribeMicro(micro);
      return fmt::format("{} is {}", key, Printable(described.substr(described.rfind(" [") + 1), described.size()));
    }
    case MicroKind::kWrite: return fmt::format("{} := {}", key, value);
    case MicroKind::kAppend: return fmt::format("{} appended to {}", value, key);
    case MicroKind::kAdd: return fmt::format("{} added", value);
    case MicroKind::kIncrement:
      return micro.expected.is_nil() ? fmt::format("{} += {}", key, value) : fmt::format("{} := {}", key, expected);
    case MicroKind::kCas:
      if (micro.success) return fmt::format("{} swapped from {} to {}", key, expected, value);
      return fmt::format("{} is not {}, nothing swapped", key, expected);
    default: return Printable(history.DescribeMicro(micro));
  }
}

/// Many reads or many writes: "5 rows := 1024", "6 rows are [100 93 107 100 100 100]".
std::string RowsText(const check::History& history, std::span<const MicroOp> rows) {
  const std::string subject = fmt::format("{} rows {}", rows.size(), rows[0].kind == MicroKind::kWrite ? ":=" : "are");
  const auto like_first = [&rows](const MicroOp& row) { return row.value == rows[0].value; };
  if (std::all_of(rows.begin(), rows.end(), like_first)) return subject + " " + ValueText(history, rows[0].value);
  std::string values;
  for (const MicroOp& row : rows) values += (values.empty() ? "" : " ") + ValueText(history, row.value);
  return fmt::format("{} [{}]", subject, values);
}

/// Each part begins with ", ".
std::string MicrosText(const check::History& history, std::span<const MicroOp> micros) {
  std::string text;
  while (!micros.empty()) {
    const MicroKind kind = micros[0].kind;
    size_t run = 1;
    while (run < micros.size() && micros[run].kind == kind) ++run;
    if (run > kApartMax && (kind == MicroKind::kRead || kind == MicroKind::kWrite)) {
      text += ", " + RowsText(history, micros.first(run));
    } else {
      for (const MicroOp& micro : micros.first(run)) text += ", " + MicroText(history, micro);
    }
    micros = micros.subspan(run);
  }
  return text;
}

}  // namespace

Answers::Answers(std::string_view history) {
  Result<check::History> read = check::ReadJsonHistory(history);
  if (read.ok()) history_ = *std::move(read);
  for (check::OpIndex op = 0; op < history_.size(); ++op) {
    const check::Origin& origin = history_.origin(op);
    if (!origin.client.empty()) steps_[{origin.client, origin.ordinal}].push_back(op);
  }
}

std::string Answers::Of(const std::string& client, uint64_t ordinal) const {
  const auto found = steps_.find({client, ordinal});
  if (found == steps_.end()) return "";
  const std::vector<check::OpIndex>& steps = found->second;
  std::string text;
  for (size_t next = 0; next < steps.size();) {
    // Concurrent steps with one outcome, such as the keys of a batch, are told as one.
    const check::Operation& first = history_.operation(steps[next]);
    std::vector<MicroOp> micros;
    for (; next < steps.size(); ++next) {
      const check::Operation& step = history_.operation(steps[next]);
      if (step.outcome != first.outcome || step.invoke > first.ret) break;
      const std::span<const MicroOp> own = history_.micros(steps[next]);
      micros.insert(micros.end(), own.begin(), own.end());
    }
    switch (first.outcome) {
      case check::Outcome::kOk: text += "ok" + MicrosText(history_, micros); break;
      case check::Outcome::kFail: text += "failed, without effect"; break;
      case check::Outcome::kUnknown: text += "outcome unknown"; break;
    }
    if (next < steps.size()) text += history_.operation(steps[next]).invoke > first.ret ? ", then " : "; ";
  }
  return text;
}

Answers::Touched Answers::TouchedBy(const std::string& client, uint64_t ordinal) const {
  Touched touched;
  const auto found = steps_.find({client, ordinal});
  if (found == steps_.end()) return touched;
  for (const check::OpIndex step : found->second) {
    if (const uint64_t start = history_.origin(step).start_ts; start != 0) touched.starts.push_back(start);
    for (const MicroOp& micro : history_.micros(step)) {
      if (!history_.values().AsInt(micro.key)) touched.keys.push_back(ValueText(history_, micro.key));
    }
  }
  return touched;
}

std::map<std::string, std::string> ReadHistories(const std::string& folder) {
  std::map<std::string, std::string> histories;
  std::error_code unused;
  for (const std::filesystem::directory_entry& entry : std::filesystem::directory_iterator(folder, unused)) {
    if (entry.path().extension() != ".jsonl") continue;
    if (Result<std::string> text = ReadWholeFile(entry.path().string()); text.ok())
      histories[entry.path().stem().string()] = *std::move(text);
  }
  return histories;
}

}  // namespace orrery::faults
