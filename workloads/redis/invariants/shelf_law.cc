#include "workloads/redis/invariants/shelf_law.h"

#include <algorithm>
#include <set>
#include <utility>

namespace orrery {
namespace {

/// Carries all out, and tells of the first of `answers` that differs, with the commands up to it.
std::string Compare(RedisModel& model, const RedisCommands& commands, const std::vector<RedisAnswer>& answers) {
  std::string said;
  for (size_t i = 0; i < commands.size(); ++i) {
    if (i > 0) said += "; ";
    for (const Bytes& word : commands[i]) said += word + " ";
    const std::string right = model.Answer(commands[i]);
    if (i >= answers.size() || answers[i].ToString() == right) continue;
    return said + "returned " + answers[i].ToString() + ", expected " + right;
  }
  return "";
}

std::string Name(uint64_t number) {
  return "transaction " + std::to_string(number);
}

}  // namespace

void ShelfLaw::Asked(uint64_t number, RedisCommands commands, bool writes) {
  transactions_[number] = {.commands = std::move(commands), .writes = writes, .asked = ++time_};
}

void ShelfLaw::Answered(uint64_t number, std::vector<RedisAnswer> answers) {
  Transaction& transaction = transactions_.at(number);
  transaction.answered = ++time_;
  transaction.answers = std::move(answers);
}

void ShelfLaw::Ended(std::vector<uint64_t> journal) {
  journal_ = std::move(journal);
  ended_ = true;
}

ShelfLaw::Broken ShelfLaw::JudgeJournal() const {
  std::set<uint64_t> seen;
  uint64_t asked = 0;
  for (const uint64_t number : journal_) {
    const auto found = transactions_.find(number);
    if (found == transactions_.end()) return {"garbage", Name(number) + " took effect, but was rejected or never sent"};
    if (!seen.insert(number).second) return {"twice", Name(number) + " took effect twice"};
    if (found->second.answered < asked)
      return {"order", Name(number) + " is ordered after a transaction that was sent after it completed"};
    asked = std::max(asked, found->second.asked);
  }
  for (const auto& [number, transaction] : transactions_) {
    if (!transaction.writes || transaction.answered == kNever || seen.contains(number)) continue;
    return {"lost", Name(number) + " was acknowledged, but is not in the journal"};
  }
  return {};
}

std::string ShelfLaw::JudgeRead(const Transaction& read, const std::vector<RedisModel>& states) const {
  size_t place = journal_.size();
  while (place > 0 && transactions_.at(journal_[place - 1]).answered > read.asked) --place;
  std::string nearest;
  for (;; ++place) {
    RedisModel model = states[place];
    std::string wrong = Compare(model, read.commands, read.answers);
    if (wrong.empty()) return "";
    if (wrong.size() > nearest.size()) nearest = std::move(wrong);
    if (place == journal_.size() || transactions_.at(journal_[place]).asked > read.answered) return nearest;
  }
}

ShelfLaw::Broken ShelfLaw::Judge() const {
  if (!ended_) return {};
  if (Broken broken = JudgeJournal(); !broken.kind.empty()) return broken;
  std::vector<RedisModel> states(1);
  for (const uint64_t number : journal_) {
    const Transaction& write = transactions_.at(number);
    states.push_back(states.back());
    const std::string wrong = Compare(states.back(), write.commands, write.answers);
    if (!wrong.empty()) return {"answer", Name(number) + ": " + wrong};
  }
  for (const auto& [number, transaction] : transactions_) {
    if (transaction.writes) continue;
    const std::string wrong = JudgeRead(transaction, states);
    if (!wrong.empty()) return {"read", Name(number) + " matches no state that existed while it ran: " + wrong};
  }
  return {};
}

std::string JudgePipeline(const RedisCommands& commands, const std::vector<RedisAnswer>& answers) {
  RedisCommands done;
  std::vector<RedisAnswer> told;
  for (size_t i = 0; i < answers.size() && answers[i].Outcome().code() != StatusCode::kUnknownOutcome; ++i) {
    if (answers[i].Outcome().code() == StatusCode::kTimeout) continue;
    done.push_back(commands.at(i));
    told.push_back(answers[i]);
  }
  RedisModel model;
  return Compare(model, done, told);
}

}  // namespace orrery
