#include "server/store/feed/backlog_index.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "runtime/base/tunable_size.h"
#include "runtime/fiber/long_work.h"
#include "txn/change_index.h"

namespace orrery {
namespace {

/// Further feeds that are behind at other times scan for themselves.
constexpr size_t kWindowsPerRegionMax = 4;
constexpr TunableSize kWindowHintsMax("size.server.feed.window_hints", size_t{1} << 20);
/// The largest window gives up one in this many of its bytes at a time.
constexpr size_t kShrinkDivisor = 64;

}  // namespace

BacklogIndex::Window* BacklogIndex::WindowOf(const Question& question) {
  const txn::ChangeArea& wanted = question.area;
  for (auto [entry, end] = windows_.equal_range(question.region); entry != end; ++entry) {
    Window& window = entry->second;
    const txn::ChangeArea& held = window.indexed.area;
    if (window.indexed.term != question.term || window.indexed.version != question.version) continue;
    if (wanted.keys.begin < held.keys.begin || held.keys.end < wanted.keys.end) continue;
    if (wanted.from != held.from && (wanted.from < held.from || held.to <= wanted.from)) continue;
    window.was_used = true;
    return &window;
  }
  return nullptr;
}

/// Returns null if the region has too many windows.
BacklogIndex::Window* BacklogIndex::Open(const Question& question, Timestamp latest) {
  for (auto [entry, end] = windows_.equal_range(question.region); entry != end;) {
    const txn::ChangeArea& held = entry->second.indexed.area;
    const bool is_passed = held.to <= question.area.from && question.area.keys.Overlaps(held.keys.begin, held.keys.end);
    if (is_passed) bytes_ -= entry->second.bytes;
    entry = is_passed ? windows_.erase(entry) : std::next(entry);
  }
  if (windows_.count(question.region) >= kWindowsPerRegionMax) return nullptr;
  Window window{.id = ++opened_, .indexed = question, .scanned_end = question.area.keys.begin};
  window.indexed.area.to = latest;
  return &windows_.emplace(question.region, std::move(window))->second;
}

std::optional<BacklogIndex::Gap> BacklogIndex::NextGap(const Question& question, Timestamp latest) {
  const Window* window = WindowOf(question);
  if (window == nullptr) window = Open(question, latest);
  if (window == nullptr) return std::nullopt;
  txn::ChangeArea rest = window->indexed.area;
  rest.keys.begin = window->scanned_end;
  rest.to = std::min(rest.to, latest);
  if (rest.keys.begin == rest.keys.end || rest.to <= rest.from) return std::nullopt;
  return Gap{.region = question.region, .window = window->id, .area = std::move(rest)};
}

void BacklogIndex::Fill(const Gap& scanned, std::vector<txn::ChangeHint> hints) {
  const auto [first, end] = windows_.equal_range(scanned.region);
  const auto entry = std::find_if(first, end, [&](const auto& each) { return each.second.id == scanned.window; });
  if (entry == end) return;
  Window& window = entry->second;
  DropAfter(window, scanned.area.to);
  CountWork(hints.size() / 2);
  for (txn::ChangeHint& hint : hints) {
    const size_t bytes = txn::BytesOfHint(hint);
    if (hint.commit > window.indexed.area.to || !window.hints.insert(std::move(hint)).second) continue;
    window.bytes += bytes;
    bytes_ += bytes;
    if (kWindowHintsMax.ReachedBy(window.hints.size() - 1)) DropAfter(window, window.hints.rbegin()->commit.Previous());
  }
  window.scanned_end = std::max(window.scanned_end, scanned.area.keys.end);
  while (bytes_ > bytes_max_) Shrink();
}

void BacklogIndex::Shrink() {
  Window& largest = std::ranges::max_element(windows_, {}, [](const auto& each) { return each.second.bytes; })->second;
  const size_t wanted = largest.bytes - largest.bytes / kShrinkDivisor;
  while (largest.bytes >= wanted) DropAfter(largest, largest.hints.rbegin()->commit.Previous());
}

void BacklogIndex::DropAfter(Window& window, Timestamp to) {
  window.indexed.area.to = std::min(window.indexed.area.to, to);
  while (!window.hints.empty() && window.hints.rbegin()->commit > to) {
    const size_t bytes = txn::BytesOfHint(*window.hints.rbegin());
    window.bytes -= bytes;
    bytes_ -= bytes;
    window.hints.erase(std::prev(window.hints.end()));
  }
}

std::optional<std::vector<txn::ChangeHint>> BacklogIndex::Find(Question& question) {
  const Window* const window = WindowOf(question);
  if (window == nullptr || window->scanned_end < question.area.keys.end) return std::nullopt;
  if (window->indexed.area.to <= question.area.from) return std::nullopt;
  question.area.to = std::min(question.area.to, window->indexed.area.to);
  return txn::FindHints(window->hints, question.area);
}

bool BacklogIndex::DropUnused() {
  for (auto entry = windows_.begin(); entry != windows_.end();) {
    const bool is_unused = !std::exchange(entry->second.was_used, false);
    if (is_unused) bytes_ -= entry->second.bytes;
    entry = is_unused ? windows_.erase(entry) : std::next(entry);
  }
  return !windows_.empty();
}

}  // namespace orrery
