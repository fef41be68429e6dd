#pragma once

#include <cstddef>
#include <functional>
#include <tuple>
#include <utility>
#include <vector>

#include "runtime/fiber/long_work.h"

/// Growing or destroying a container of a million elements holds the event loop for tens of milliseconds. These do it
/// in steps. Only for containers that no other fiber uses.
namespace orrery {

/// Containers up to this size need no special care.
inline constexpr size_t kRedisSmallContainer = 1024;

/// Appends `item`, and moves the elements in slices if a large vector has to grow. May yield.
template <class T>
void PushInSlices(std::vector<T>& items, typename std::vector<T>::value_type item) {
  if (items.size() == items.capacity() && items.size() > kRedisSmallContainer) {
    std::vector<T> larger;
    larger.reserve(2 * items.size());
    for (T& old : items) {
      larger.push_back(std::move(old));
      YieldAfterWork();
    }
    while (!items.empty()) {
      items.pop_back();
      YieldAfterWork();
    }
    items.swap(larger);
  }
  items.push_back(std::move(item));
  YieldAfterWork();
}

/// Reverses `items` in slices. May yield.
template <class T>
void ReverseInSlices(std::vector<T>& items) {
  for (size_t i = 0; i < items.size() / 2; ++i) {
    std::swap(items[i], items[items.size() - 1 - i]);
    YieldAfterWork();
  }
}

/// Owns containers that are no longer needed, until there is a chance to free them in steps.
class RedisTrash {
 public:
  /// Takes the contents of `items` if they are many. Does not suspend.
  template <class Container>
  void Take(Container& items) {
    if (items.size() <= kRedisSmallContainer) return;
    pending_.emplace_back([taken = std::move(items)]() mutable { ClearInSlices(taken); });
  }
  /// May yield.
  void Free() {
    for (; !pending_.empty(); pending_.pop_back()) pending_.back()();
  }

 private:
  std::vector<std::function<void()>> pending_;
};

/// Hands containers to the trash when its scope ends, on every path: their destructors could not yield.
template <class... Containers>
class TrashOnExit {
 public:
  /// The arguments outlive it.
  explicit TrashOnExit(RedisTrash& trash, Containers&... containers) : trash_(trash), containers_(containers...) {}
  ~TrashOnExit() {
    std::apply([this](Containers&... each) { (trash_.Take(each), ...); }, containers_);
  }
  TrashOnExit(const TrashOnExit&) = delete;
  TrashOnExit& operator=(const TrashOnExit&) = delete;

 private:
  RedisTrash& trash_;
  std::tuple<Containers&...> containers_;
};

/// For loops over single bytes, whose `step` counts up.
inline void YieldInByteLoop(size_t step) {
  constexpr size_t kStepsPerUnit = 128;
  if (step % kStepsPerUnit == 0) YieldAfterWork();
}

}  // namespace orrery
