#include <doctest/doctest.h>
#include <fmt/format.h>
#include <bitset>
#include <map>
#include <vector>

#include "runtime/base/due_ranges.h"
#include "runtime/base/random.h"
#include "runtime/base/tunable_size.h"

namespace orrery {
namespace {

KeySpan NumberSpan(uint64_t begin, uint64_t end) {
  return {.begin = fmt::format("k{:07}", begin), .end = fmt::format("k{:07}", end)};
}

KeySpan NumberKey(uint64_t number) {
  return SpanOfPrefix(fmt::format("k{:07}.", number));
}

TEST_CASE("SpanSet: it agrees with a set of keys, and coarsening only adds") {
  constexpr size_t kKeys = 60;
  Random random(1);
  SpanSet set;
  std::bitset<kKeys> keys;
  for (int step = 0; step < 2000; ++step) {
    const uint64_t begin = random.Below(kKeys - 5);
    const uint64_t end = begin + 1 + random.Below(5);
    const bool adds = random.Chance(0.5);
    adds ? set.Add(NumberSpan(begin, end)) : set.Remove(NumberSpan(begin, end));
    for (uint64_t key = begin; key < end; ++key) keys[key] = adds;
    REQUIRE(set.spans().size() == (keys & ~(keys << 1)).count());
    SpanSet coarse = set;
    coarse.Coarsen();
    REQUIRE(coarse.spans().size() == (set.spans().size() + 1) / 2);
    for (uint64_t key = 0; key < kKeys; ++key) {
      const KeySpan span = NumberSpan(key, key + 1);
      REQUIRE(set.Covers(span) == keys.test(key));
      REQUIRE((set.FirstIn(span) == (keys.test(key) ? std::optional(span) : std::nullopt)));
      REQUIRE((coarse.Covers(span) || !keys.test(key)));
    }
    coarse.Remove(NumberSpan(0, kKeys));
    REQUIRE(coarse.bytes() == 0);
  }
}

TEST_CASE("DueRanges: a key is ready never early, and late by at most an eighth of its wait") {
  constexpr uint64_t kNow = 1'700'000'000'123;
  for (uint64_t wait = 1; wait < kNow; wait *= 3) {
    DueRanges due;
    due.Advance(kNow);
    due.Note(NumberKey(1), kNow + wait);
    due.Advance(kNow + wait - 1);
    CHECK(due.ready().spans().empty());
    due.Advance(kNow + wait + std::max<uint64_t>(2048, wait / 8));
    CHECK(due.ready().Covers(NumberKey(1)));
    CHECK_FALSE(due.IsUnread(NumberKey(1)));
  }
}

TEST_CASE("DueRanges: what is noted during a visit outlasts it, and the outline follows") {
  DueRanges due;
  due.Note(NumberKey(1), 900'000);
  CHECK(due.IsUnread(NumberKey(1)));
  due.Advance(1000);
  CHECK(due.IsUnread(NumberKey(1)));
  due.Note(NumberKey(1), 0);
  due.Finish(NumberKey(1));
  CHECK_FALSE(due.IsUnread(NumberKey(1)));
  due.ShrinkOutline();
  CHECK(due.outline().Covers(NumberKey(1)));
  CHECK(due.TakeOutlineChange());
  due.Advance(5000);
  CHECK(due.ready().Covers(NumberKey(1)));
  due.Finish(NumberKey(1));
  due.ShrinkOutline();
  CHECK(due.outline().spans().empty());
  CHECK(due.TakeOutlineChange());
}

TEST_CASE("DueRanges: anticipating readies the keys of one span up to one time, and they come again") {
  DueRanges due;
  due.Advance(1000);
  for (const uint64_t key : {1, 3, 5, 9}) due.Note(NumberKey(key), 31'000);
  due.Note(NumberKey(4), 9000);
  due.Note(NumberKey(7), 40'000);
  const auto take_ready = [&due] {
    std::vector<uint64_t> keys;
    for (uint64_t key = 0; key < 10; ++key) {
      if (due.ready().Covers(NumberKey(key))) keys.push_back(key);
    }
    due.Finish(NumberSpan(0, 10));
    return keys;
  };
  due.Anticipate(NumberSpan(2, 9), 31'000);
  CHECK(take_ready() == std::vector<uint64_t>{3, 4, 5});
  due.Advance(35'000);
  CHECK(take_ready() == std::vector<uint64_t>{1, 3, 4, 5, 9});
}

TEST_CASE("DueRanges: too many keys cost precision within their prefix, and none is lost") {
  constexpr uint64_t kKeys = 50'000;
  DueRanges due;
  due.Advance(1);
  due.Note(SpanOfPrefix("z"), 10);
  int outline_changes = 0;
  for (uint64_t key = 0; key < kKeys; ++key) {
    due.Note(NumberKey(key * 7919 % kKeys), 10);
    outline_changes += due.TakeOutlineChange() ? 1 : 0;
  }
  CHECK(outline_changes <= 32);
  due.ShrinkOutline();
  CHECK(due.outline().spans().size() <= 64);
  due.Advance(5000);
  CHECK(due.ready().bytes() < size_t{2} << 20);
  const SpanSet* const sets[] = {&due.ready(), &due.outline()};
  for (const SpanSet* const set : sets) {
    CHECK_FALSE(set->FirstIn(SpanOfPrefix("m")).has_value());
    for (uint64_t key = 0; key < kKeys; ++key) REQUIRE(set->Covers(NumberKey(key)));
  }
}

/// Room for about so many timers.
class FewTimers final : public SizeOverride {
 public:
  explicit FewTimers(size_t timers) : bytes_(timers * 185) {}
  size_t SizeAt(const char* site) override { return ByteView(site) == "size.key_timers.bytes" ? bytes_ : 0; }

 private:
  size_t bytes_;
};

TEST_CASE("DueRanges: a key has its earliest timer, and one that is set during its visit outlasts that") {
  DueRanges due;
  const Bytes key = NumberKey(1).begin;
  for (const uint64_t due_ms : {900, 500, 700}) due.SetTimer(key, {.due_ms = due_ms});
  CHECK(due.FireTimers(499, 9).empty());
  CHECK(due.FireTimers(500, 9) == std::vector<Bytes>{key});
  due.ShrinkOutline();
  CHECK(due.outline().Covers(NumberKey(1)));
  due.SetTimer(key, {.due_ms = 600});
  CHECK(due.FireTimers(1000, 9).empty());
  due.EndTimer(key);
  CHECK(due.FireTimers(600, 9) == std::vector<Bytes>{key});
  CHECK(due.AllNoted().Contains(key));
  due.EndTimer(key);
  due.ShrinkOutline();
  CHECK(due.outline().spans().empty());
  CHECK(due.FireTimers(1000, 9).empty());
}

TEST_CASE("DueRanges: timers that do not fit come back in time, or late by a sixteenth of their wait") {
  constexpr uint64_t kKeys = 1000;
  constexpr uint64_t kWaitMs = 256'000;
  constexpr uint64_t kStepMs = 250;
  const auto timer_of = [](uint64_t key) {
    const uint64_t since_ms = 1000 + key * 7919 % kKeys * kWaitMs / kKeys;
    return KeyTimers::Timer{.due_ms = since_ms + kWaitMs, .since_ms = since_ms};
  };
  for (const size_t room : {kKeys / 10, kKeys / 100}) {
    const FewTimers few(room);
    DueRanges due;
    due.Advance(1);
    std::map<Bytes, KeyTimers::Timer> live;
    for (uint64_t key = 0; key < kKeys; ++key) live[NumberKey(key).begin] = timer_of(key);
    for (const auto& [key, timer] : live) due.SetTimer(key, timer);
    due.ShrinkOutline();
    for (const auto& [key, timer] : live) REQUIRE(due.outline().Contains(key));
    uint64_t latest_ms = 0;
    uint64_t passes = 0;
    for (uint64_t now_ms = 1000; !live.empty(); now_ms += kStepMs) {
      REQUIRE(now_ms < 3 * kWaitMs);
      const auto visit = [&](const Bytes& key) {
        const auto found = live.find(key);
        if (found == live.end()) return;
        if (found->second.due_ms > now_ms) return due.SetTimer(key, found->second);
        latest_ms = std::max(latest_ms, now_ms - found->second.due_ms);
        live.erase(found);
      };
      for (const Bytes& key : due.FireTimers(now_ms, kKeys)) {
        visit(key);
        due.EndTimer(key);
      }
      due.Advance(now_ms);
      if (due.ready().spans().empty()) continue;
      ++passes;
      for (uint64_t key = 0; key < kKeys; ++key) visit(NumberKey(key).begin);  // As if the notes were one range.
      due.Finish(SpanOfPrefix("k"));
    }
    CHECK(latest_ms <= kStepMs + (room == kKeys / 10 ? 0 : kWaitMs / 16));
    CHECK(passes <= 35);
  }
}

TEST_CASE("DueRanges: beyond the number of slots, keys are ready earlier") {
  DueRanges due;
  for (uint64_t slot = 1; slot <= 2000; ++slot) due.NoteAt(NumberKey(slot), slot);
  CHECK(due.IsNoted(NumberKey(2000).begin));
  CHECK_FALSE(due.IsNoted(NumberKey(2001).begin));
  due.Advance(1024);
  CHECK(due.ready().spans().size() == 2000);
}

}  // namespace
}  // namespace orrery
