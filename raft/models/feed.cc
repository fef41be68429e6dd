#include <algorithm>
#include <array>
#include <string>

#include "raft/models/check.h"

/// Model F: a consumer that pulls the changes of two keys, each in a region of its own until they merge.
///
/// One transaction writes both keys in two phases, and another deletes the first in one phase; garbage collection may
/// remove that deletion. A pull names (from, to], and is answered with `resolved` and the versions up to it. Whatever
/// is ever committed at or below a key's position must have been delivered, unless the feed has ended with an error.
///
/// Rules, each with the run that breaks without it:
///
///   1. The placement driver has issued `to` before the pull (F2).
///   2. A pull raises the store's largest read to `to` (F3), and then waits for the locks in memory (F4).
///   3. A lock caps `resolved` (F5), just below its least commit timestamp (F6).
///   4. A transaction whose primary was pushed beyond `to` is passed for that `to` alone (F7).
///   5. A pull from below the safe point is refused (F8).
///   6. After a merge each key goes on from its own position (F9).
namespace orrery::models {
namespace {

enum class Omitted : uint8_t { kNothing, kIssued, kRaise, kAwait, kCap, kBelow, kPushAgain, kSafePoint, kOwnPosition };

struct FeedModel {
  static constexpr uint8_t kTimestampsMax = 7;
  /// The first two are those of the two-phase transaction, numbered as their keys.
  enum Version : uint8_t { kPrimary, kSecondary, kDeletion, kVersions };
  enum Pull : uint8_t { kIdle, kAsked, kRaised, kAwaited, kEnded };

  struct State {
    uint8_t issued = 0, largest_read = 0, safe_point = 0;
    uint8_t start = 0, commit = 0;           // Of the two-phase transaction.
    std::array<uint8_t, 2> min_commit = {};  // Of its locks; 0: there is none.
    uint8_t deletion_start = 0, in_memory = 0, is_collected = 0;
    std::array<uint8_t, kVersions> committed = {}, is_delivered = {};
    std::array<uint8_t, 2> position = {};
    Pull pull = kIdle;
    uint8_t to = 0, is_passed = 0, is_merged = 0;
  };
  Omitted omitted;

  static uint8_t KeyOf(uint8_t version) { return version == kSecondary ? 1 : 0; }

  const char* Bad(const State& s) const {
    for (uint8_t version = 0; version < kVersions; ++version) {
      const bool is_behind = s.committed[version] != 0 && s.committed[version] <= s.position[KeyOf(version)];
      if (is_behind && s.is_delivered[version] == 0) return "VIOLATION: the feed has missed a commit";
    }
    return nullptr;
  }

  template <class Emit>
  void Next(const State& s, Emit&& emit) const {
    const auto step = [&](const char* what, auto change) {
      State n = s;
      change(n);
      if (n.issued <= kTimestampsMax) emit(n, [what] { return std::string(what); });
    };
    CommitInTwoPhases(s, step);
    DeleteAndCollect(s, step);
    Consume(s, step);
  }

  template <class Do>
  static void CommitInTwoPhases(const State& s, const Do& step) {
    if (s.start == 0) return step("a transaction starts", [](State& n) { n.start = ++n.issued; });
    for (const Version key : {kPrimary, kSecondary}) {
      if (s.min_commit[key] == 0 && s.committed[key] == 0 && (key == kSecondary || s.in_memory == 0)) {
        step("it locks a key", [key](State& n) { n.min_commit[key] = static_cast<uint8_t>(n.start + 1); });
      }
      const bool may_commit = key == kPrimary ? s.commit >= s.min_commit[key] : s.committed[kPrimary] != 0;
      if (s.min_commit[key] != 0 && may_commit) {
        step("it commits a key", [key](State& n) { n.committed[key] = n.commit, n.min_commit[key] = 0; });
      }
    }
    if (s.min_commit[kSecondary] != 0 && s.commit < s.min_commit[kPrimary]) {
      step("it takes a commit timestamp", [](State& n) { n.commit = ++n.issued; });
    }
  }

  template <class Do>
  static void DeleteAndCollect(const State& s, const Do& step) {
    if (s.deletion_start == 0) {
      step("a deletion starts", [](State& n) { n.deletion_start = ++n.issued; });
    } else if (s.in_memory != 0) {
      step("it is applied", [](State& n) { n.committed[kDeletion] = n.in_memory, n.in_memory = 0; });
    } else if (s.committed[kDeletion] == 0 && s.min_commit[kPrimary] == 0) {
      step("it chooses its timestamp",
           [](State& n) { n.in_memory = static_cast<uint8_t>(std::max(n.largest_read, n.deletion_start) + 1); });
    } else if (s.committed[kDeletion] != 0 && s.committed[kDeletion] <= s.issued && s.is_collected == 0) {
      step("it is collected", [](State& n) { n.safe_point = n.committed[kDeletion], n.is_collected = 1; });
    }
  }

  template <class Do>
  void Consume(const State& s, const Do& step) const {
    if (s.is_merged == 0) step("the regions merge", [](State& n) { n.is_merged = 1; });
    if (s.pull == kIdle) {
      step("a pull begins", [&](State& n) {
        n.to = omitted == Omitted::kIssued ? static_cast<uint8_t>(n.issued + 1) : ++n.issued;
        n.pull = kAsked;
        if (omitted != Omitted::kPushAgain) n.is_passed = 0;
      });
    }
    if (s.pull == kAsked && s.min_commit[kPrimary] != 0 && s.is_passed == 0) {
      step("the consumer pushes the primary", [](State& n) {
        n.min_commit[kPrimary] = std::max(n.min_commit[kPrimary], static_cast<uint8_t>(n.to + 1));
        n.is_passed = 1;
      });
    }
    if (s.pull == kAsked) {
      step("the store notes the read", [&](State& n) {
        if (omitted != Omitted::kRaise) n.largest_read = std::max(n.largest_read, n.to);
        n.pull = kRaised;
      });
    }
    if (s.pull == kRaised && (s.in_memory == 0 || s.in_memory > s.to || omitted == Omitted::kAwait)) {
      step("no lock in memory is in the way", [](State& n) { n.pull = kAwaited; });
    }
    if (s.pull != kAwaited) return;
    if (s.is_merged != 0) return step("both keys are answered", [&](State& n) { AnswerBoth(n); });
    for (const Version key : {kPrimary, kSecondary}) {
      step("one key is answered", [&](State& n) { Answer(n, key, n.position[key]); });
    }
  }

  void AnswerBoth(State& n) const {
    const uint8_t furthest = std::max(n.position[0], n.position[1]);
    for (const Version key : {kPrimary, kSecondary}) {
      if (n.pull != kEnded) Answer(n, key, omitted == Omitted::kOwnPosition ? furthest : n.position[key]);
    }
  }

  void Answer(State& n, uint8_t key, uint8_t from) const {
    n.pull = from < n.safe_point && omitted != Omitted::kSafePoint ? kEnded : kIdle;
    if (n.pull == kEnded) return;
    uint8_t resolved = n.to;
    if (n.min_commit[key] != 0 && n.is_passed == 0 && omitted != Omitted::kCap) {
      resolved = std::min(resolved, static_cast<uint8_t>(n.min_commit[key] - (omitted == Omitted::kBelow ? 0 : 1)));
    }
    n.position[key] = std::max(from, resolved);
    for (uint8_t version = 0; version < kVersions; ++version) {
      if (KeyOf(version) != key || (version == kDeletion && n.is_collected != 0)) continue;
      if (from < n.committed[version] && n.committed[version] <= resolved) n.is_delivered[version] = 1;
    }
  }
};

int RunAll(int argc, char** argv) {
  Runs runs(argc, argv);
  runs.Holds("F1 all rules", FeedModel{Omitted::kNothing});
  runs.Breaks("F2 a pull reaches into the future", FeedModel{Omitted::kIssued});
  runs.Breaks("F3 a pull does not count as a read", FeedModel{Omitted::kRaise});
  runs.Breaks("F4 a pull passes locks in memory", FeedModel{Omitted::kAwait});
  runs.Breaks("F5 a pull passes stored locks", FeedModel{Omitted::kCap});
  runs.Breaks("F6 a lock's least commit timestamp counts as resolved", FeedModel{Omitted::kBelow});
  runs.Breaks("F7 a pushed transaction is passed for ever", FeedModel{Omitted::kPushAgain});
  runs.Breaks("F8 a pull begins below the safe point", FeedModel{Omitted::kSafePoint});
  runs.Breaks("F9 merged keys share the furthest position", FeedModel{Omitted::kOwnPosition});
  return runs.ExitCode();
}

}  // namespace
}  // namespace orrery::models

int main(int argc, char** argv) {
  return orrery::models::RunAll(argc, argv);
}
