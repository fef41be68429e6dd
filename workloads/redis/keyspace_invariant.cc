#include "workloads/redis/keyspace_invariant.h"

#include <utility>

#include "runtime/base/assert.h"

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
  Report(reference_.Check(request, replies, now_ms));
  Advance(now_ms);
}

void KeyspaceInvariant::OnCommand(const RedisRequest& request, const RedisAnswer& reply,
                                  std::optional<uint64_t> until_ms) {
  ORRERY_ASSERT(settled());
  pending_ = Pending{.request = request, .reply = reply};
  if (!until_ms) return;
  std::string mismatches;
  std::vector<RedisReference> states = StatesAfter(*until_ms, 0, mismatches);
  if (states.size() > 1 && reference_.Writes(request.commands)) return;
  if (states.empty()) {
    Report(mismatches);
  } else {
    reference_ = std::move(states.front());
  }
  Advance(*until_ms);
}

bool KeyspaceInvariant::OnPipeline(const RedisRequest& request, const std::vector<RedisAnswer>& replies,
                                   uint64_t from_ms, uint64_t until_ms) {
  ORRERY_ASSERT(settled());
  Advance(from_ms);
  for (size_t i = 0; i < replies.size(); ++i) {
    if (!reference_.ExpiriesIn(from_ms, until_ms).empty()) return false;
    Report(reference_.Check({.commands = {request.commands[i]}, .protocol = request.protocol}, {replies[i]}, from_ms));
  }
  Advance(until_ms);
  return true;
}

void KeyspaceInvariant::OnUnknown(const RedisRequest& request) {
  ORRERY_ASSERT(settled());
  if (reference_.Writes(request.commands)) pending_ = Pending{.request = request, .reply = std::nullopt};
}

std::vector<RedisReference> KeyspaceInvariant::StatesAfter(uint64_t until_ms, uint64_t written_ms,
                                                           std::string& mismatches) {
  const auto& [request, reply] = *pending_;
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
  std::set<uint64_t> times = reference_.ExpiriesIn(now_ms_, until_ms);
  times.insert(now_ms_);
  for (const uint64_t time : times) {
    if (reply) {
      const std::string mismatch = states.emplace_back(reference_).Check(request, {*reply}, time);
      if (mismatch.empty()) continue;
      states.pop_back();
      mismatches += (mismatches.empty() ? "" : "; ") + mismatch;
    } else if (words[0] == "SPOP" && words.size() == 2) {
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
  for (RedisReference& state : StatesAfter(now_ms, written_ms, mismatches)) {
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
