#include "faults/shrink/story_focus.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <initializer_list>
#include <utility>

namespace orrery::faults {
namespace {

/// The numbers that directly follow one of `prefixes` at the start of a word.
std::set<uint64_t> NumbersAfter(std::string_view text, std::initializer_list<std::string_view> prefixes) {
  std::set<uint64_t> numbers;
  for (const std::string_view prefix : prefixes) {
    for (size_t at = text.find(prefix); at != std::string_view::npos; at = text.find(prefix, at + 1)) {
      if (at > 0 && std::isalnum(static_cast<unsigned char>(text[at - 1])) != 0) continue;
      const std::string_view rest = text.substr(at + prefix.size());
      uint64_t number = 0;
      if (std::from_chars(rest.begin(), rest.end(), number).ec == std::errc()) numbers.insert(number);
    }
  }
  return numbers;
}

std::set<uint64_t> RegionsIn(std::string_view text) {
  return NumbersAfter(text, {"region "});
}

std::set<uint64_t> StoresIn(std::string_view text) {
  return NumbersAfter(text, {"store ", "store", "node"});
}

bool ShareAny(const std::set<uint64_t>& a, const std::set<uint64_t>& b) {
  return std::any_of(a.begin(), a.end(), [&b](uint64_t number) { return b.contains(number); });
}

}  // namespace

StoryFocus::StoryFocus(std::string witness)
    : witness_(std::move(witness)), regions_(RegionsIn(witness_)), stores_(StoresIn(witness_)) {}

bool StoryFocus::HasRegionIn(std::string_view text) const {
  const std::set<uint64_t> named = RegionsIn(text);
  return ShareAny(named, regions_) || ShareAny(named, parents_);
}

bool StoryFocus::HasStoreIn(std::string_view text) const {
  return ShareAny(StoresIn(text), stores_);
}

bool StoryFocus::HasOperation(std::string_view client, uint64_t ordinal) const {
  return NumbersAfter(witness_, {fmt::format("{} #", client)}).contains(ordinal);
}

void StoryFocus::FollowSplit(std::string_view log_line) {
  const size_t split = log_line.find(": split off ");
  if (split == std::string_view::npos || !ShareAny(RegionsIn(log_line.substr(0, split)), regions_)) return;
  parents_.merge(RegionsIn(log_line.substr(split)));
}

std::string StoryFocus::ToString() const {
  std::string text;
  for (const uint64_t region : regions_) text += fmt::format(", region {}", region);
  for (const uint64_t store : stores_) text += fmt::format(", store{}", store);
  return text.empty() ? text : text.substr(2);
}

}  // namespace orrery::faults
