#include "workloads/redis/invariants/queue_law.h"

#include <algorithm>
#include <set>

namespace orrery {

void QueueLaw::Put(uint64_t queue, uint32_t client, uint64_t element, Fate fate) {
  Entry& entry = queues_[queue].put.try_emplace(element, Entry{.client = client, .sent = Now()}).first->second;
  entry.fate = fate;
  entry.answered = Now();
}

void QueueLaw::Taken(uint64_t queue, uint32_t client, uint64_t element, uint64_t asked) {
  queues_[queue].taken[client].push_back(element);
  queues_[queue].pops.push_back({.element = element, .asked = asked, .answered = Now()});
}

void QueueLaw::FoundEmpty(uint64_t queue, uint64_t asked) {
  queues_[queue].pops.push_back({.element = std::nullopt, .asked = asked, .answered = Now()});
}

void QueueLaw::Left(uint64_t queue, const std::vector<uint64_t>& elements) {
  queues_[queue].left = elements;
  queues_[queue].ended = true;
}

QueueLaw::Broken QueueLaw::JudgeOrder(const Queue& queue, const std::vector<uint64_t>& elements) {
  std::map<uint32_t, uint64_t> last;
  for (const uint64_t element : elements) {
    const Entry& entry = queue.put.at(element);
    if (entry.fate != Fate::kIn) continue;  // It may have come in late.
    uint64_t& before = last[entry.client];
    if (element < before) {
      return {"order", "client " + std::to_string(entry.client) + " pushed " + std::to_string(element) + " before " +
                           std::to_string(before) + ", which was popped first"};
    }
    before = element;
  }
  return {};
}

QueueLaw::Broken QueueLaw::JudgePops(const Queue& queue) {
  // Back through time: `oldest` was acknowledged first among the elements that stayed beyond the pop's answer.
  std::multimap<uint64_t, uint64_t> stayed_until;
  for (const uint64_t element : queue.left) stayed_until.emplace(UINT64_MAX, element);
  for (const Pop& pop : queue.pops) {
    if (pop.element) stayed_until.emplace(pop.asked, *pop.element);
  }
  std::pair<uint64_t, uint64_t> oldest = {UINT64_MAX, 0};
  auto next = stayed_until.rbegin();
  for (auto pop = queue.pops.rbegin(); pop != queue.pops.rend(); ++pop) {
    for (; next != stayed_until.rend() && next->first > pop->answered; ++next) {
      const Entry& entry = queue.put.at(next->second);
      if (entry.fate == Fate::kIn) oldest = std::min(oldest, {entry.answered, next->second});
    }
    if (oldest.first > (pop->element ? queue.put.at(*pop->element).sent : pop->asked)) continue;
    return {"skipped", "a pop returned " + (pop->element ? std::to_string(*pop->element) : "nothing") + ", although " +
                           std::to_string(oldest.second) + " was ahead"};
  }
  return {};
}

QueueLaw::Broken QueueLaw::JudgeOne(const Queue& queue) {
  std::set<uint64_t> seen;
  std::vector<const std::vector<uint64_t>*> sequences = {&queue.left};
  for (const auto& [client, elements] : queue.taken) sequences.push_back(&elements);
  for (const std::vector<uint64_t>* elements : sequences) {
    for (const uint64_t element : *elements) {
      const auto put = queue.put.find(element);
      if (put == queue.put.end() || put->second.fate == Fate::kNot) {
        return {"garbage", "element " + std::to_string(element) + " was popped, but never pushed"};
      }
      if (!seen.insert(element).second) return {"twice", "element " + std::to_string(element) + " was popped twice"};
    }
    if (Broken broken = JudgeOrder(queue, *elements); !broken.kind.empty()) return broken;
  }
  if (Broken broken = JudgePops(queue); !broken.kind.empty()) return broken;
  if (!queue.ended) return {};  // The run has failed before, and for another reason.
  std::vector<uint64_t> lost;
  for (const auto& [element, entry] : queue.put) {
    if (entry.fate == Fate::kIn && !seen.contains(element)) lost.push_back(element);
  }
  if (lost.size() <= queue.perhaps_taken) return {};
  return {"lost", std::to_string(lost.size()) + " elements are lost, starting with " + std::to_string(lost.front()) +
                      "; at most " + std::to_string(queue.perhaps_taken) +
                      " may have been popped by requests with an unknown outcome"};
}

QueueLaw::Broken QueueLaw::Judge() const {
  for (const auto& [number, queue] : queues_) {
    Broken broken = JudgeOne(queue);
    if (!broken.kind.empty()) return {broken.kind, "queue " + std::to_string(number) + ": " + broken.words};
  }
  return {};
}

}  // namespace orrery
