#include "faults/campaign/history/known_failures.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>

#include "faults/capsule/files.h"
#include "server/table_reader.h"

namespace orrery::faults {
namespace {

std::string RequiredText(TableReader& reader, std::string_view key) {
  reader.Require(key);
  std::string text = reader.Text(key, "");
  if (text.empty()) reader.Complain(reader.NodeOf(key), key, "must be a string");
  return text;
}

Result<KnownFailure> ReadFailure(const toml::table& table, std::string_view file,
                                 const std::vector<KnownFailure>& before) {
  TableReader reader(table, file, "failure.");
  KnownFailure failure;
  failure.line = static_cast<int>(table.source().begin.line);
  failure.signature = RequiredText(reader, "signature");
  failure.reason = RequiredText(reader, "reason");
  reader.Require("expires");
  const toml::date date = reader.Date("expires", {});
  failure.expires = date.year * 10000 + date.month * 100 + date.day;
  ORRERY_RETURN_IF_ERROR(reader.Finish());
  if (FindKnown(before, failure.signature) == nullptr) return failure;
  reader.Complain(table, "signature", fmt::format("\"{}\" appears twice", failure.signature));
  return reader.status();
}

Status ReadRetired(const toml::table& table, std::string_view file, std::set<std::string>& retired) {
  TableReader reader(table, file, "retired.");
  reader.Require("names");
  for (const auto& [name, node] : reader.Texts("names")) {
    if (!name.starts_with("probe ") && !name.starts_with("fault ") && !name.starts_with("plan ")) {
      reader.Complain(*node, "names",
                      fmt::format(R"("{}" must begin with "probe ", "fault " or "plan ", as in the report)", name));
    }
    retired.insert(name);
  }
  RequiredText(reader, "reason");
  return reader.Finish();
}

}  // namespace

std::string DateText(int date) {
  return fmt::format("{:04}-{:02}-{:02}", date / 10000, date / 100 % 100, date % 100);
}

int Today() {
  const auto now = std::chrono::system_clock::now();  // lint: allow(clock) a date of the calendar
  const std::chrono::year_month_day date(std::chrono::floor<std::chrono::days>(now));
  return static_cast<int>(date.year()) * 10000 + static_cast<int>(static_cast<unsigned>(date.month())) * 100 +
         static_cast<int>(static_cast<unsigned>(date.day()));
}

Result<KnownFailures> ParseKnownFailures(std::string_view text, std::string_view file) {
  ORRERY_ASSIGN_OR_RETURN(const toml::table root, ParseToml(text, file));
  TableReader reader(root, file, "");
  KnownFailures known;
  for (const toml::table* table : reader.Tables("failure")) {
    ORRERY_ASSIGN_OR_RETURN(KnownFailure failure, ReadFailure(*table, file, known.failures));
    known.failures.push_back(std::move(failure));
  }
  for (const toml::table* table : reader.Tables("retired"))
    ORRERY_RETURN_IF_ERROR(ReadRetired(*table, file, known.retired));
  ORRERY_RETURN_IF_ERROR(reader.Finish());
  return known;
}

Result<KnownFailures> ReadKnownFailures(const std::string& path) {
  if (path.empty()) return KnownFailures();
  ORRERY_ASSIGN_OR_RETURN(const std::string text, ReadWholeFile(path));
  return ParseKnownFailures(text, path);
}

const KnownFailure* FindKnown(const std::vector<KnownFailure>& known, std::string_view signature) {
  const auto found =
      std::find_if(known.begin(), known.end(), [&](const KnownFailure& one) { return one.signature == signature; });
  return found == known.end() ? nullptr : &*found;
}

}  // namespace orrery::faults
