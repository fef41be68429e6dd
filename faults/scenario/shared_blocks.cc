#include "faults/scenario/shared_blocks.h"

#include <fmt/format.h>

#include <string>
#include <utility>
#include <vector>

#include "runtime/base/assert.h"
#include "server/table_reader.h"

namespace orrery::faults {
namespace {

/// The lists of shared blocks of one type, by name.
toml::table SharedLists(const BlockType& type) {
  Result<toml::table> parsed = ParseToml(kSharedScenarioBlocks, "shared/blocks.toml");
  ORRERY_ASSERT(parsed.ok() && (*parsed)[type.array].is_table());
  return std::move(*(*parsed)[type.array].as_table());
}

/// The names in the key `use` of `block`, all of which are keys of `lists`.
Result<std::vector<std::string>> UsedNames(const toml::table& block, const BlockType& type, const toml::table& lists,
                                           std::string_view file) {
  TableReader reader(block, file, fmt::format("{}.", type.array));
  std::vector<std::string> names;
  if (reader.NodeOf("use").is_array()) {
    for (const auto& [name, node] : reader.Texts("use")) names.push_back(name);
  } else {
    names.push_back(reader.Text("use", ""));
  }
  if (names.empty()) return reader.Error("use", "is empty");
  for (const std::string& name : names) {
    if (lists.contains(name)) continue;
    std::vector<std::string_view> known;
    for (const auto& [key, list] : lists) known.push_back(key.str());
    return reader.Error("use", fmt::format("\"{}\" is not known; there are {}", name, fmt::join(known, ", ")));
  }
  if (reader.Has(type.identity)) {
    return reader.Error("use", fmt::format("excludes {}.{}, which the shared blocks set", type.array, type.identity));
  }
  ORRERY_RETURN_IF_ERROR(reader.status());
  return names;
}

/// Calls `read` while `block` has those keys of `shared` that it does not set itself. A copy of `block` would not do,
/// because toml++ drops the line numbers when it copies.
Status ReadFilledIn(toml::table& block, const toml::table& shared, FunctionRef<Status(const toml::table&)> read) {
  std::vector<std::string_view> added;
  for (const auto& [key, value] : shared) {
    if (block.insert(key, value).second) added.push_back(key.str());
  }
  Status status = read(block);
  for (const std::string_view key : added) block.erase(key);
  return status;
}

}  // namespace

Status ForEachBlock(toml::table& scenario, const BlockType& type, std::string_view file,
                    FunctionRef<Status(const toml::table&)> read) {
  toml::array* blocks = scenario[type.array].as_array();
  if (blocks == nullptr) return Status::Ok();
  const toml::table lists = SharedLists(type);
  for (toml::node& element : *blocks) {
    toml::table* block = element.as_table();
    if (block == nullptr) continue;
    if (!block->contains("use")) {
      ORRERY_RETURN_IF_ERROR(read(*block));
      continue;
    }
    ORRERY_ASSIGN_OR_RETURN(const std::vector<std::string> names, UsedNames(*block, type, lists, file));
    for (const std::string& name : names) {
      for (const toml::node& shared : *lists[name].as_array()) {
        const Status status = ReadFilledIn(*block, *shared.as_table(), read);
        if (!status.ok()) return {status.code(), fmt::format("{} (with use = \"{}\")", status.message(), name)};
      }
    }
  }
  return Status::Ok();
}

}  // namespace orrery::faults
