#include "workloads/redis/invariants/keyspace_invariant.h"

#include <algorithm>
#include <utility>

#include "runtime/base/assert.h"
#include "workloads/redis/redis_user.h"

namespace orrery {

void KeyspaceInvariant::Report(const std::string& violation) {
  if (violation_.empty()) violation_ = violation;
}

void KeyspaceInvariant::Advance(uint64_t now_ms) {
  if (now_ms < now_ms_) Report("TIME went back from " + std::to_string(now_ms_) + " to " + std::to_string(now_ms));
  now_ms_ = now_ms;
  pending_.reset();
}

void KeyspaceInvariant::OnTransaction(const RedisRequest& request, const std::vector<RedisAnswer>& replies,
                                      uint64_t now_ms) {
  ORRERY_ASSERT(settled());
  Report(CheckAsUser(reference_, request, replies, now_ms));
  Advance(now_ms);
}

bool KeyspaceInvariant::OnCommands(const RedisRequest& request, const std::vector<RedisAnswer>& replies,
                                   uint64_t from_ms, std::optional<uint64_t> until_ms) {
  ORRERY_ASSERT(settled());
  Advance(from_ms);
  pending_ = Pending{.request = request, .replies = replies};
  if (!until_ms) return true;
  std::string mismatches;
  std::optional<std::vector<RedisReference>> states = StatesAfterReplies(*until_ms, mismatches);
  if (!states) return false;
  if (states->size() > 1 && reference_.Writes(request.commands)) return true;
  if (states->empty()) {
    Report(mismatches);
  } else {
    reference_ = std::move(states->front());
  }
  Advance(*until_ms);
  return true;
}

void KeyspaceInvariant::OnDenied(const RedisRequest& request) {
  Report(CheckDenial(reference_, request));
}

void KeyspaceInvariant::OnUnknown(const RedisRequest& request) {
  ORRERY_ASSERT(settled());
  if (reference_.Writes(request.commands)) pending_ = Pending{.request = request, .replies = std::nullopt};
}

std::optional<std::vector<RedisReference>> KeyspaceInvariant::StatesAfterReplies(uint64_t until_ms,
                                                                                 std::string& mismatches) const {
  constexpr size_t kStatesMax = 32;
  // Each with the earliest time at which the next command may run.
  std::vector<std::pair<RedisReference, uint64_t>> states;
  states.emplace_back(reference_, now_ms_);
  RedisRequest one = pending_->request;
  for (size_t i = 0; i < pending_->replies->size() && !states.empty(); ++i) {
    one.commands = {pending_->request.commands[i]};
    mismatches.clear();
    for (auto& [before, from_ms] : std::exchange(states, {})) {
      std::set<uint64_t> times = before.ExpiriesIn(from_ms, until_ms, one.commands.front());
      times.insert(from_ms);
      for (const uint64_t time : times) {
        const bool is_last = time == *times.rbegin();
        // NOLINTNEXTLINE(bugprone-use-after-move): it is moved only in the last pass of this loop.
        RedisReference& after = states.emplace_back(is_last ? std::move(before) : RedisReference(before), time).first;
        const std::string mismatch = CheckAsUser(after, one, {(*pending_->replies)[i]}, time);
        if (!mismatch.empty()) mismatches += (mismatches.empty() ? "" : "; ") + mismatch;
        const auto covers = [&](const auto& other) {
          return other.second <= time && other.first.rows() == after.rows();
        };
        if (!mismatch.empty() || std::any_of(states.begin(), states.end() - 1, covers)) states.pop_back();
      }
      if (states.size() > kStatesMax) return std::nullopt;
    }
  }
  std::vector<RedisReference> references;
  for (auto& [state, time] : states) references.push_back(std::move(state));
  return references;
}

std::vector<RedisReference> KeyspaceInvariant::StatesAfterUnknown(uint64_t until_ms, uint64_t written_ms) {
  const RedisRequest& request = pending_->request;
  std::vector<RedisReference> states;
  // Without a reply, nobody knows which of the commands were refused an expiry of a field.
  const auto run_each_way = [this, &states](RedisRequest way, uint64_t time) {
    states.emplace_back(reference_).Run(way, time);
    for (way.early = 1; way.early <= way.commands.size(); ++way.early) {
      const Bytes& name = way.commands[way.early - 1].front();
      const bool may_be_refused = name == "RESTORE" || name.starts_with("HEXPIRE") || name.starts_with("HPEXPIRE");
      if (may_be_refused) states.emplace_back(reference_).Run(way, time);
    }
  };
  if (request.commands.size() > 1) {
    if (written_ms >= now_ms_) run_each_way(request, written_ms);
    return states;
  }
  const RedisWords& words = request.commands.front();
  std::set<uint64_t> times = reference_.ExpiriesIn(now_ms_, until_ms, words);
  times.insert(now_ms_);
  for (const uint64_t time : times) {
    if (words[0] == "SPOP" && words.size() == 2) {
      for (const Bytes& member : reference_.Candidates(words, time)) {
        states.emplace_back(reference_).Run({.commands = {{"SREM", words[1], member}}}, time);
      }
    } else {
      run_each_way(request, time);
    }
  }
  return states;
}

bool KeyspaceInvariant::OnInventory(const RedisRequest& request, const std::vector<RedisAnswer>& replies,
                                    uint64_t now_ms, uint64_t written_ms) {
  if (settled()) {
    OnTransaction(request, replies, now_ms);
    return true;
  }
  std::string mismatches;
  if (in_doubt()) {
    mismatches = reference_.Check(request, replies, now_ms);
    if (mismatches.empty()) {
      Advance(now_ms);
      return false;
    }
    mismatches.insert(0, "if it had no effect: ");
  }
  auto states = in_doubt() ? StatesAfterUnknown(now_ms, written_ms) : StatesAfterReplies(now_ms, mismatches);
  if (!states) return false;
  for (RedisReference& state : *states) {
    const std::string mismatch = state.Check(request, replies, now_ms);
    if (mismatch.empty()) {
      reference_ = std::move(state);
      Advance(now_ms);
      return true;
    }
    mismatches += "; if it took effect: " + mismatch;
  }
  std::string commands;
  for (const RedisWords& words : pending_->request.commands) commands += "[" + DescribeRedisWords(words) + "] ";
  Report("no outcome of " + commands + "explains the keys; " + mismatches);
  Advance(now_ms);
  return false;
}

}  // namespace orrery
