#include "workloads/redis/invariants/lock_law.h"

#include <algorithm>
#include <set>

namespace orrery {

void LockLaw::Held(uint64_t lock, uint32_t client, uint64_t from_ms, uint64_t to_ms) {
  if (from_ms < to_ms) spans_[lock].push_back({.from_ms = from_ms, .to_ms = to_ms, .client = client});
}

LockLaw::Claim LockLaw::Asked(uint64_t lock, uint64_t life_ms) {
  claims_.push_back({.lock = lock, .life_ms = life_ms});
  return claims_.size() - 1;
}

void LockLaw::Answered(Claim claim, Answer answer, uint64_t at_ms) {
  claims_.at(claim).answer = answer;
  claims_.at(claim).at_ms = at_ms;
}

std::string LockLaw::JudgeDenials() const {
  std::map<uint64_t, std::multiset<uint64_t>> unexplained;  // The times of denials, by lock.
  std::map<uint64_t, std::multiset<uint64_t>> unknown;      // The lives of claims.
  for (Claim claim = 0; claim < claims_.size(); ++claim) {
    const Attempt& attempt = claims_[claim];
    const auto holds = [&](const Attempt& other) {
      return other.lock == attempt.lock && other.answer == Answer::kGranted && other.at_ms <= attempt.at_ms &&
             attempt.at_ms < other.at_ms + other.life_ms && claim < other.released_before;
    };
    if (attempt.answer == Answer::kUnknown) unknown[attempt.lock].insert(attempt.life_ms);
    if (attempt.answer == Answer::kDenied && std::ranges::none_of(claims_, holds)) {
      unexplained[attempt.lock].insert(attempt.at_ms);
    }
  }
  // A claim with an unknown outcome explains the denials within one life of the lock.
  for (const auto& [lock, times] : unexplained) {
    size_t left = unknown[lock].size();
    for (auto time = times.begin(); time != times.end(); --left) {
      if (left == 0) {
        return "lock " + std::to_string(lock) + " was refused at " + std::to_string(*time) + " ms, when nobody held it";
      }
      time = times.lower_bound(*time + *unknown[lock].rbegin());
    }
  }
  return "";
}

std::string LockLaw::Judge() const {
  for (const auto& [lock, spans] : spans_) {
    std::vector<Span> sorted = spans;
    std::sort(sorted.begin(), sorted.end());
    for (size_t i = 1; i < sorted.size(); ++i) {
      const Span& before = sorted[i - 1];
      const Span& after = sorted[i];
      if (after.from_ms >= before.to_ms) continue;
      return "client " + std::to_string(after.client) + " acquired lock " + std::to_string(lock) + " at " +
             std::to_string(after.from_ms) + " ms, while client " + std::to_string(before.client) + " held it from " +
             std::to_string(before.from_ms) + " to " + std::to_string(before.to_ms);
    }
  }
  return "";
}

}  // namespace orrery
