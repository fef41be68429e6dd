#include "faults/scenario/scenario_folder.h"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <fstream>

#include "runtime/base/quote.h"

namespace orrery::faults {
namespace {

Result<std::vector<std::filesystem::path>> VisibleFilesIn(const std::string& folder) {
  std::error_code error;
  std::vector<std::filesystem::path> files;
  for (const auto& entry : std::filesystem::directory_iterator(folder, error)) {
    std::error_code unreadable;  // Loading such a scenario says more.
    if (!entry.path().filename().native().starts_with('.') && !entry.is_directory(unreadable)) files.push_back(entry);
  }
  if (error) return Status(StatusCode::kInvalidArgument, "scenario folder " + folder + ": " + error.message());
  return files;
}

bool LooksLikeScenario(const std::filesystem::path& file) {
  std::string name = file.filename();
  for (char& c : name) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  if (name.find(".toml") != std::string::npos || name.ends_with(".tml")) return true;
  if (std::error_code unreadable; name.ends_with(".md") || !std::filesystem::is_regular_file(file, unreadable))
    return false;
  std::string beginning(size_t{16} << 10, '\0');
  std::ifstream(file, std::ios::binary).read(beginning.data(), std::ssize(beginning));
  std::erase(beginning, '\0');  // Also those between the letters of UTF-16.
  return std::ranges::any_of(std::initializer_list<const char*>{"[[workload]]", "[[fault]]", "[generate]"},
                             [&](const char* table) { return beginning.find(table) != std::string::npos; });
}

}  // namespace

Result<std::vector<std::string>> ListScenarios(const std::string& folder) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<std::filesystem::path> files, VisibleFilesIn(folder));
  std::vector<std::string> names;
  for (const std::filesystem::path& file : files) {
    if (file.extension() == ".toml") names.push_back(file.stem());
  }
  std::ranges::sort(names);
  return names;
}

std::vector<std::string> UnlistedScenarioWarnings(const std::string& folder) {
  std::vector<std::string> warnings;
  for (const std::filesystem::path& file : VisibleFilesIn(folder).value_or({})) {
    if (file.extension() == ".toml" || !LooksLikeScenario(file)) continue;
    warnings.push_back(QuotedText(file.filename().native()) +
                       " looks like a scenario, but is left out because its name does not end in \".toml\".");
  }
  std::ranges::sort(warnings);
  return warnings;
}

}  // namespace orrery::faults
