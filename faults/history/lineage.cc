#include "faults/history/lineage.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>

namespace orrery::faults {

size_t Lineage::NumberOf(const Bytes& value) const {
  size_t number = 0;
  std::from_chars(value.data(), value.data() + value.size(), number);
  return number < writes_.size() && std::to_string(number) == value ? number : 0;
}

size_t Lineage::HeadOf(const Keys& keys) const {
  const auto head = keys.find(Bytes(kHead));
  return head == keys.end() ? 0 : NumberOf(head->second);
}

Lineage::Keys Lineage::NextWrite(const std::string& keyspace, const Bytes& head, uint64_t other_key) {
  const size_t number = writes_.size();
  const size_t parent = NumberOf(head);
  writes_.push_back({.parent = parent,
                     .root = parent == 0 ? number : writes_[parent].root,
                     .keyspace = keyspace,
                     .key = fmt::format("{}{:02}", kPrefix, other_key)});
  return {{Bytes(kHead), std::to_string(number)}, {writes_.back().key, std::to_string(number)}};
}

void Lineage::OnCommitted(const Keys& write, Timestamp commit) {
  writes_.at(HeadOf(write)).commit = commit;
}

void Lineage::OnDeleting(const Bytes& head) {
  if (const size_t number = NumberOf(head); number != 0) deleted_roots_.insert(writes_[number].root);
}

std::string Lineage::Judge(const std::string& keyspace, const Keys& keys, Timestamp at) const {
  if (keys.empty()) return "";
  const size_t root = writes_[NumberOf(keys.begin()->second)].root;
  const bool is_deleted = deleted_roots_.contains(root);
  for (const auto& [key, value] : keys) {
    const Write& write = writes_[NumberOf(value)];
    const std::string pair = fmt::format("{} = {}", Printable(key), Printable(value));
    if (write.root == 0) return pair + " was never written";
    if (write.root != root) return pair + " was written before or after the keyspace was created again";
    if (write.commit > at) return fmt::format("{} was committed only at {}", pair, write.commit.value());
    if (write.keyspace == keyspace || (keyspace.empty() && is_deleted)) continue;
    return fmt::format("{} of keyspace {} is in keyspace \"{}\"", pair, write.keyspace, keyspace);
  }
  if (is_deleted) return "";
  const size_t head = HeadOf(keys);
  Keys expected = {{Bytes(kHead), std::to_string(head)}};
  for (size_t number = head; number != 0; number = writes_[number].parent) {
    expected.try_emplace(writes_[number].key, std::to_string(number));
  }
  const auto [found, wanted] = std::ranges::mismatch(keys, expected);
  if (found == keys.end() && wanted == expected.end()) return "";
  const auto text = [](auto pair, const Keys& all) {
    return pair == all.end() ? "no further key" : pair->first + " = " + pair->second;
  };
  return fmt::format("the state after write {} has {}, but there is {}", head, text(wanted, expected),
                     text(found, keys));
}

bool Lineage::Descends(const Keys& later, const Keys& earlier) const {
  const size_t ancestor = HeadOf(earlier);
  size_t number = HeadOf(later);
  while (number > ancestor) number = writes_[number].parent;
  return number == ancestor;
}

}  // namespace orrery::faults
