#include "faults/scenario/scenario_folder.h"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <fstream>

#include "runtime/base/quote.h"

namespace orrery::faults {
namespace {

enum class Entries : uint8_t { kFiles, kFolders };

Result<std::vector<std::filesystem::path>> VisibleIn(const std::string& folder, Entries wanted) {
  std::error_code error;
  std::vector<std::filesystem::path> files;
  for (const auto& entry : std::filesystem::directory_iterator(folder, error)) {
    std::error_code unreadable;  // Loading such a scenario says more.
    const bool is_wanted = entry.is_directory(unreadable) == (wanted == Entries::kFolders);
    if (is_wanted && !entry.path().filename().native().starts_with('.')) files.push_back(entry);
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

/// The depth is limited because links may form a cycle.
bool HoldsScenario(const std::filesystem::path& folder, int depth = 3) {
  const auto holds_one = [depth](const std::filesystem::path& below) { return HoldsScenario(below, depth - 1); };
  return std::ranges::any_of(VisibleIn(folder, Entries::kFiles).value_or({}), LooksLikeScenario) ||
         (depth > 1 && std::ranges::any_of(VisibleIn(folder, Entries::kFolders).value_or({}), holds_one));
}

}  // namespace

Result<std::vector<std::string>> ListScenarios(const std::string& folder) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<std::filesystem::path> files, VisibleIn(folder, Entries::kFiles));
  std::vector<std::string> names;
  for (const std::filesystem::path& file : files) {
    if (file.extension() == ".toml") names.push_back(file.stem());
  }
  std::ranges::sort(names);
  return names;
}

std::vector<std::string> UnlistedScenarioWarnings(const std::string& folder) {
  std::vector<std::string> warnings;
  for (const std::filesystem::path& file : VisibleIn(folder, Entries::kFiles).value_or({})) {
    if (file.extension() == ".toml" || !LooksLikeScenario(file)) continue;
    warnings.push_back(QuotedText(file.filename().native()) +
                       " looks like a scenario, but is left out because its name does not end in \".toml\".");
  }
  for (const std::filesystem::path& below : VisibleIn(folder, Entries::kFolders).value_or({})) {
    // These hold the scenarios of the command `serve`, and the blocks that scenarios share.
    if (below.filename() == "serve" || below.filename() == "shared" || !HoldsScenario(below)) continue;
    warnings.push_back(QuotedText(below.filename().native()) +
                       " is a folder, whose scenarios run only if they are named as FOLDER/NAME.");
  }
  std::ranges::sort(warnings);
  return warnings;
}

}  // namespace orrery::faults
