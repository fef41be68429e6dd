#include "storage/rocks/entry_tree.h"

#include <doctest/doctest.h>

#include <deque>
#include <map>

#include "runtime/base/random.h"

namespace orrery {
namespace {

/// User key and inverted tag: it sorts as the tree must.
using ModelKey = std::pair<Bytes, uint64_t>;

Bytes InternalKey(const ModelKey& key) {
  Bytes internal = key.first;
  Encoder(internal).Fixed64(~key.second);
  return internal;
}

/// Short and long keys, prefixes of each other, with zeros where a head is padded, and some that come very often.
Bytes RandomUserKey(Random& random, uint64_t shape, uint64_t ordinal) {
  Bytes key(random.Below(3) * (shape % 3) * 70, 'p');
  if (shape == 3) return key + std::to_string(1'000'000 + ordinal);
  if (shape == 4) return key + std::to_string(2'000'000 - ordinal);
  for (uint64_t size = random.Below(shape == 5 ? 3 : 14); size > 0; --size) key += "\0\1\xff"[random.Below(3)];
  return key;
}

TEST_CASE("EntryTree: it is ordered like a map, and cursors survive inserts") {
  for (uint64_t shape = 0; shape < 6; ++shape) {
    CAPTURE(shape);
    Random random(shape);
    EntryTree tree;
    std::deque<Bytes> entries;
    std::map<ModelKey, const char*> model;
    const auto at = [&](auto place) { return place == model.end() ? nullptr : place->second; };
    const auto before = [&](auto place) { return place == model.begin() ? nullptr : std::prev(place)->second; };
    CHECK(tree.First().entry == nullptr);
    CHECK(tree.Last().entry == nullptr);
    EntryTree::Cursor old;
    auto old_place = model.end();
    for (uint64_t i = 0; i < 12'000; ++i) {
      const uint64_t suffix = random.NextU64();
      const ModelKey key(RandomUserKey(random, shape, i), suffix);
      const Bytes internal = InternalKey(key);
      Encoder(entries.emplace_back()).Varint(internal.size()).Raw(internal);
      tree.Insert(entries.back().data());
      const auto inserted = model.emplace(key, entries.back().data()).first;

      const Bytes absent = RandomUserKey(random, shape, random.Below(i + 2));
      const ModelKey asked = i % 2 == 0 ? key : ModelKey(absent, random.NextU64());
      REQUIRE(tree.AtOrAfter(InternalKey(asked)).entry == at(model.lower_bound(asked)));
      REQUIRE(tree.AtOrBefore(InternalKey(asked)).entry == before(model.upper_bound(asked)));
      if (i % 100 != 0) continue;
      REQUIRE(tree.Rank(InternalKey(asked)) == std::distance(model.begin(), model.lower_bound(asked)));
      if (old.entry != nullptr) REQUIRE(tree.Next(old).entry == at(std::next(old_place)));
      if (old.entry != nullptr) REQUIRE(tree.Previous(old).entry == before(old_place));
      old = tree.AtOrAfter(internal);
      old_place = inserted;
    }
    EntryTree::Cursor cursor = tree.First();
    for (const auto& [key, entry] : model) REQUIRE(std::exchange(cursor, tree.Next(cursor)).entry == entry);
    CHECK(cursor.entry == nullptr);
    cursor = tree.Last();
    for (auto place = model.rbegin(); place != model.rend(); ++place) {
      REQUIRE(std::exchange(cursor, tree.Previous(cursor)).entry == place->second);
    }
    CHECK(cursor.entry == nullptr);
  }
}

}  // namespace
}  // namespace orrery
