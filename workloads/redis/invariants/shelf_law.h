#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "workloads/redis/redis_model.h"

namespace orrery {

/// Writes to some keys take effect as wholes, one after the other, readers see a state of their own time, and every
/// answer is that of RedisModel. The order of transactions need not be searched for: each one that writes also appends
/// its number to a journal, which is read in the end. That tells the fate of those, too, that were never answered.
/// Calls come in the order of time.
class ShelfLaw {
 public:
  /// Before it is sent. `number`: no other has it.
  void Asked(uint64_t number, RedisCommands commands, bool writes);
  void Answered(uint64_t number, std::vector<RedisAnswer> answers);
  /// It certainly had no effect.
  void Refused(uint64_t number) { transactions_.erase(number); }
  /// The journal, read after all answers. Nothing is judged without it.
  void Ended(std::vector<uint64_t> journal);

  struct Broken {
    std::string kind = {};  ///< "garbage", "twice", "lost", "order", "answer" or "read". Empty: the law holds.
    std::string words = {};
  };
  Broken Judge() const;

 private:
  static constexpr uint64_t kNever = UINT64_MAX;
  struct Transaction {
    RedisCommands commands;
    bool writes = false;
    uint64_t asked = 0;
    uint64_t answered = kNever;
    std::vector<RedisAnswer> answers = {};
  };

  Broken JudgeJournal() const;
  /// `states`: before the journal's first transaction, and behind each.
  std::string JudgeRead(const Transaction& read, const std::vector<RedisModel>& states) const;

  uint64_t time_ = 0;
  std::map<uint64_t, Transaction> transactions_;
  std::vector<uint64_t> journal_;
  bool ended_ = false;
};

/// Commands that were sent at once, about keys that nobody else has written, take effect once and in order, unless they
/// are told that they had none. Judged as far as outcomes are known. Words about a wrong answer; empty: there is none.
std::string JudgePipeline(const RedisCommands& commands, const std::vector<RedisAnswer>& answers);

}  // namespace orrery
