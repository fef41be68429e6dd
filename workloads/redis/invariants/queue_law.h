#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace orrery {

/// Queues: what was put in comes out once, or is still there; nothing else comes out; and what one client has put in
/// comes out in that order. A pop passes over no element that was certainly ahead, and finds nothing only in an empty
/// queue. Calls come in the order of time. Elements are numbers that grow with each client's operations (ValueNumber),
/// each put in once.
class QueueLaw {
 public:
  enum class Fate : uint8_t { kIn, kUnknown, kNot };

  void Put(uint64_t queue, uint32_t client, uint64_t element, Fate fate);
  /// The present, for a pop that is about to be sent.
  uint64_t Now() { return ++time_; }
  /// `asked`, here and below: Now() before the pop.
  void Taken(uint64_t queue, uint32_t client, uint64_t element, uint64_t asked);
  void FoundEmpty(uint64_t queue, uint64_t asked);
  /// Nobody knows whether somebody took one.
  void PerhapsTaken(uint64_t queue) { ++queues_[queue].perhaps_taken; }
  /// What is there in the end, in order.
  void Left(uint64_t queue, const std::vector<uint64_t>& elements);

  struct Broken {
    std::string kind;  ///< Empty: the law holds.
    std::string words;
  };
  Broken Judge() const;

 private:
  struct Entry {
    uint32_t client = 0;
    Fate fate = Fate::kNot;
    uint64_t sent = 0;
    uint64_t answered = 0;
  };
  struct Pop {
    std::optional<uint64_t> element;
    uint64_t asked = 0;
    uint64_t answered = 0;
  };
  struct Queue {
    std::map<uint64_t, Entry> put;
    std::map<uint32_t, std::vector<uint64_t>> taken;  ///< By who took them, in order.
    std::vector<Pop> pops;
    std::vector<uint64_t> left;
    bool ended = false;  ///< `left` is known.
    uint64_t perhaps_taken = 0;
  };

  static Broken JudgeOne(const Queue& queue);
  /// Whether `elements`, seen one after the other, break the order in which one client put them in.
  static Broken JudgeOrder(const Queue& queue, const std::vector<uint64_t>& elements);
  /// Requires: every element that came out was put in.
  static Broken JudgePops(const Queue& queue);

  uint64_t time_ = 0;
  std::map<uint64_t, Queue> queues_;
};

}  // namespace orrery
