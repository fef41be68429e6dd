#include "workloads/check/isolation/version_order.h"

#include <algorithm>

#include "runtime/base/assert.h"

namespace orrery::check {

void AddRealTimeOrders(const History& history, std::span<const KeyTouch> touches, std::vector<VersionOrder>& orders) {
  std::vector<const KeyTouch*> by_return;
  for (const KeyTouch& touch : touches) by_return.push_back(&touch);
  const auto ret = [&](const KeyTouch* touch) { return history.operation(touch->txn).ret; };
  std::sort(by_return.begin(), by_return.end(), [&](const KeyTouch* a, const KeyTouch* b) { return ret(a) < ret(b); });
  std::vector<const KeyTouch*> frontier;  // returned; none of them before the invocation of another
  size_t next = 0;
  for (const KeyTouch& touch : touches) {
    const Operation& operation = history.operation(touch.txn);
    // Ends at this touch itself, if not before: it returned after its invocation, or never.
    for (; ret(by_return[next]) < operation.invoke; ++next) {
      const Operation& returned = history.operation(by_return[next]->txn);
      // Stale reads take no order from earlier operations, so they stand for none of them.
      if (!returned.stale_read) {
        std::erase_if(frontier, [&](const KeyTouch* earlier) { return ret(earlier) < returned.invoke; });
      }
      frontier.push_back(by_return[next]);
    }
    if (operation.stale_read) continue;
    for (const KeyTouch* earlier : frontier) {
      if (earlier->last != touch.first) orders.push_back({earlier->last, touch.first});
    }
  }
}

void AddSessionOrders(const History& history, std::span<const KeyTouch> touches, std::vector<VersionOrder>& orders) {
  const auto process = [&](const KeyTouch* touch) { return history.operation(touch->txn).process; };
  std::vector<const KeyTouch*> by_process;
  for (const KeyTouch& touch : touches) by_process.push_back(&touch);
  std::stable_sort(by_process.begin(), by_process.end(),
                   [&](const KeyTouch* a, const KeyTouch* b) { return process(a) < process(b); });
  std::vector<const KeyTouch*> frontier;  // of this process; all but the first are stale reads
  for (size_t i = 0; i < by_process.size(); ++i) {
    const KeyTouch* touch = by_process[i];
    const Operation& operation = history.operation(touch->txn);
    if (i > 0 && process(by_process[i - 1]) != operation.process) frontier.clear();
    for (const KeyTouch* earlier : frontier) {
      if (!operation.stale_read && earlier->last != touch->first) orders.push_back({earlier->last, touch->first});
    }
    if (operation.ret == kOpen) continue;
    // Stale reads take no order from earlier operations, so they stand for none of them.
    if (!operation.stale_read) frontier.clear();
    frontier.push_back(touch);
  }
}

uint32_t VersionSorter::FindCyclic(uint32_t version_count, std::span<const VersionOrder> orders) {
  waiting_.assign(version_count, 0);
  begin_.assign(version_count + 1, 0);
  for (const VersionOrder& order : orders) {
    if (order.later == 0) return order.earlier;
    ++waiting_[order.later];
    ++begin_[order.earlier + 1];
  }
  for (size_t i = 1; i < begin_.size(); ++i) begin_[i] += begin_[i - 1];
  ready_.clear();
  for (uint32_t v = 0; v < version_count; ++v) {
    if (waiting_[v] == 0) ready_.push_back(v);
  }
  for (size_t done = 0; done < ready_.size(); ++done) {
    const uint32_t version = ready_[done];
    for (uint32_t i = begin_[version]; i < begin_[version + 1]; ++i) {
      if (--waiting_[orders[i].later] == 0) ready_.push_back(orders[i].later);
    }
  }
  for (uint32_t v = 0; v < version_count; ++v) {
    if (waiting_[v] != 0) return v;
  }
  return kAcyclic;
}

std::vector<uint32_t> VersionSorter::FindCycle(std::span<const VersionOrder> orders) const {
  std::vector<uint32_t> before(waiting_.size(), kAcyclic);
  for (const VersionOrder& order : orders) {
    if (order.later == 0) return {0, order.earlier};
    if (waiting_[order.earlier] > 0) before[order.later] = order.earlier;
  }
  // Whoever still waits has one before it that does: going back must end in a ring.
  uint32_t start = 0;
  while (waiting_[start] == 0) ++start;
  for (size_t i = 0; i < waiting_.size(); ++i) start = before[start];
  std::fill(before.begin(), before.end(), kAcyclic);
  std::vector<uint32_t> reached{start};
  for (size_t done = 0; before[start] == kAcyclic; ++done) {
    ORRERY_ASSERT(done < reached.size());
    const uint32_t version = reached[done];
    for (uint32_t i = begin_[version]; i < begin_[version + 1]; ++i) {
      const uint32_t later = orders[i].later;
      if (before[later] != kAcyclic) continue;
      before[later] = version;
      reached.push_back(later);
    }
  }
  std::vector<uint32_t> cycle{start};
  for (uint32_t version = before[start]; version != start; version = before[version]) cycle.push_back(version);
  std::reverse(cycle.begin(), cycle.end());
  return cycle;
}

}  // namespace orrery::check
