#include "faults/scenario/scenario_text.h"

#include <fmt/format.h>

#include <sstream>
#include <utility>
#include <vector>

#include "faults/scenario/scenario.h"
#include "faults/scenario/shared_blocks.h"
#include "runtime/base/assert.h"
#include "server/table_reader.h"

namespace orrery::faults {
namespace {

std::string InlineText(const toml::node& node);

std::string KeyText(const toml::key& key) {
  const bool is_bare =
      !key.empty() && key.str().find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == std::string::npos;
  return is_bare ? std::string(key.str()) : InlineText(toml::value<std::string>(std::string(key.str())));
}

std::vector<std::string> EntriesOf(const toml::table& table) {
  std::vector<std::string> entries;
  for (const auto& [key, value] : table) entries.push_back(KeyText(key) + " = " + InlineText(value));
  return entries;
}

/// The library writes only single values: toml++ 3.3 has undefined behaviour when it measures an array that holds 0.05.
std::string InlineText(const toml::node& node) {
  if (node.is_table()) return fmt::format("{{ {} }}", fmt::join(EntriesOf(*node.as_table()), ", "));
  if (const toml::array* const array = node.as_array()) {
    std::vector<std::string> elements;
    for (const toml::node& element : *array) elements.push_back(InlineText(element));
    return fmt::format("[{}]", fmt::join(elements, ", "));
  }
  std::ostringstream text;
  text << toml::toml_formatter(node, toml::format_flags::allow_unicode_strings);
  return text.str();
}

std::string DocumentText(const toml::table& document) {
  std::string values;
  std::string sections;
  for (const auto& [key, value] : document) {
    if (value.is_table()) {
      sections += fmt::format("\n[{}]\n{}\n", KeyText(key), fmt::join(EntriesOf(*value.as_table()), "\n"));
    } else if (value.is_array_of_tables()) {
      for (const toml::node& block : *value.as_array()) {
        sections += fmt::format("\n[[{}]]\n{}\n", KeyText(key), fmt::join(EntriesOf(*block.as_table()), "\n"));
      }
    } else {
      values += fmt::format("{} = {}\n", KeyText(key), InlineText(value));
    }
  }
  return values + sections;
}

}  // namespace

std::string WholeScenarioText(std::string text) {
  if (!ParseScenario(text, "").ok()) return text;
  toml::table scenario = *ParseToml(text, "");
  bool uses_shared = false;
  for (const BlockType& type : {kWorkloadBlock, kFaultBlock}) {
    toml::array blocks;
    const Status copied = ForEachBlock(scenario, type, "", [&](const toml::table& block) {
      toml::table copy = block;
      if (copy.erase("use") > 0) uses_shared = true;
      blocks.push_back(std::move(copy));
      return Status::Ok();
    });
    ORRERY_ASSERT(copied.ok());
    if (!blocks.empty()) scenario.insert_or_assign(type.array, std::move(blocks));
  }
  return uses_shared ? DocumentText(scenario) : text;
}

}  // namespace orrery::faults
