#pragma once

#include "raft/models/check.h"

/// Model F of a region merge, for its replicas. Two stores apply the committed logs of a source and a target at their
/// own pace, crash, install snapshots and remove orphaned replicas. The target makes up to two attempts. Requests to
/// freeze and thaw arrive at any time.
///
/// Invariants: every replica of the target absorbs the source's last value; the source never serves once `absorb` is
/// logged; and it is not frozen once the target has ended the attempt.
namespace orrery::models {

/// The protocol rules of the MergeReplicas model. Turning one off shows whether the invariants need it.
struct MergeReplicaRules {
  bool synced = true;               ///< A member reports only what it has applied durably.
  bool names_attempt = true;        ///< A member's report names the merge attempt that it is ready for.
  bool thaw_raises_version = true;  ///< Thawing raises the source's version, whether or not it is frozen.
  bool keeps_expected = true;       ///< An orphaned source replica stays while the local target expects it.
  bool keeps_rows = true;           ///< Removing the absorbed replica leaves its rows in place.
};

/// A model-checker specification of how two stores apply the logs of a merge's source and target.
class MergeReplicas {
 public:
  static constexpr int kMembers = 2;
  static constexpr int kAttempts = 2;
  static constexpr int kEntries = 5;
  enum Kind : uint8_t { kExpect, kAbsorb, kAbandon, kRelease, kFreezing, kThawing, kPut };
  struct Command {
    uint8_t kind;
    uint8_t attempt;
  };
  struct Position {
    uint8_t source;
    uint8_t target;
  };
  struct Member {
    Position applied;
    Position synced;
    uint8_t source_removed;
    uint8_t reported;
  };
  struct State {
    Command source[kEntries];
    Command target[kEntries];
    Position length;
    uint8_t named[kAttempts + 1];  ///< The source's version that each attempt names.
    Member members[kMembers];
    uint8_t lost;
  };

  explicit MergeReplicas(MergeReplicaRules rules) : rules_(rules) {}

  const char* Bad(const State& s) const {
    if (s.lost != 0) return "VIOLATION: a replica of the target lacks the source's rows";
    const Source source = SourceAt(s, s.length.source);
    const Command last = TargetAt(s, s.length.target);
    if (last.kind == kAbsorb && source.frozen == 0) return "VIOLATION: the keys have two owners";
    return last.kind == kRelease && source.frozen != 0 ? "VIOLATION: the source stays frozen" : nullptr;
  }

  template <class Emit>
  void Next(const State& s, Emit&& emit) const {
    LogAtSource(s, emit);
    LogAtTarget(s, emit);
    for (int i = 0; i < kMembers; ++i) {
      Apply(s, i, emit);
      Maintain(s, i, emit);
    }
  }

 private:
  struct Source {
    uint8_t version = 0;
    uint8_t frozen = 0;  ///< The merge attempt that froze the source; 0 if it is not frozen.
    uint8_t value = 0;
  };

  Source SourceAt(const State& s, int count) const {
    Source source;
    for (int i = 0; i < count; ++i) {
      const Command entry = s.source[i];
      if (entry.kind == kPut && source.frozen == 0) source.value = 1;
      if (entry.kind == kPut || s.named[entry.attempt] != source.version) continue;
      if (entry.kind == kFreezing && source.frozen == 0) source.frozen = entry.attempt;
      if (entry.kind != kThawing || (source.frozen != 0 && source.frozen != entry.attempt)) continue;
      source.frozen = 0;
      source.version += rules_.thaw_raises_version ? 1 : 0;
    }
    return source;
  }
  static Command TargetAt(const State& s, int count) { return count == 0 ? Command{kRelease, 0} : s.target[count - 1]; }
  static bool Holds(const Command* log, int count, uint8_t kind, int attempt) {
    for (int i = 0; i < count; ++i) {
      if (log[i].kind == kind && log[i].attempt == attempt) return true;
    }
    return false;
  }
  static std::string Text(const char* who, Command command) {
    constexpr const char* kNames[] = {"expect", "absorb", "abandon", "release", "freeze", "thaw", "put"};
    return std::string(who) + " logs " + kNames[command.kind] + " " + std::to_string(command.attempt);
  }
  static std::string Text(int member, const char* what) { return "store " + std::to_string(member + 1) + " " + what; }

  template <class Emit>
  void LogAtSource(const State& s, Emit&& emit) const {
    const auto log = [&](Command command) {
      if (Holds(s.source, s.length.source, command.kind, command.attempt)) return;
      State n = s;
      n.source[n.length.source++] = command;
      emit(n, [&] { return Text("the source", command); });
    };
    log({kPut, 0});
    for (uint8_t attempt = 1; attempt <= kAttempts; ++attempt) {
      if (Holds(s.target, s.length.target, kExpect, attempt)) log({kFreezing, attempt});
      if (Holds(s.target, s.length.target, kAbandon, attempt)) log({kThawing, attempt});
    }
  }

  template <class Emit>
  void LogAtTarget(const State& s, Emit&& emit) const {
    if (s.length.target == kEntries) return;
    const Command last = TargetAt(s, s.length.target);
    const auto log = [&](State n, Command command) {
      n.target[n.length.target++] = command;
      for (Member& member : n.members) member.reported = 0;
      emit(n, [&] { return Text("the target", command); });
    };
    if (last.kind == kExpect) log(s, {kAbandon, last.attempt});
    if (last.kind == kExpect && s.members[0].reported != 0 && s.members[1].reported != 0)
      log(s, {kAbsorb, last.attempt});
    for (const Member& member : s.members) {
      const bool thawed = rules_.thaw_raises_version
                              ? SourceAt(s, member.applied.source).version > s.named[last.attempt]
                              : Holds(s.source, member.applied.source, kThawing, last.attempt);
      if (last.kind == kAbandon && thawed) log(s, {kRelease, last.attempt});
      if (last.kind != kRelease) continue;
      State n = s;
      const auto attempt = static_cast<uint8_t>(last.attempt + 1);
      n.named[attempt] = SourceAt(s, member.applied.source).version;
      log(n, {kExpect, attempt});
    }
  }

  template <class Emit>
  void Apply(const State& s, int i, Emit&& emit) const {
    const Member& member = s.members[i];
    if (member.applied.source < s.length.source && member.source_removed == 0) {
      State n = s;
      ++n.members[i].applied.source;
      emit(n, [&] { return Text(i, "applies an entry of the source"); });
    }
    if (member.applied.target == s.length.target) return;
    State n = s;
    Member& then = n.members[i];
    if (s.target[then.applied.target++].kind == kAbsorb) {
      const bool is_last = SourceAt(s, member.applied.source).value == SourceAt(s, s.length.source).value;
      n.lost = member.source_removed != 0 || !is_last || !rules_.keeps_rows ? 1 : 0;
    }
    emit(n, [&] { return Text(i, "applies an entry of the target"); });
    if (TargetAt(s, s.length.target).kind != kAbsorb) return;
    n = s;
    then.applied.target = s.length.target;
    then.synced = then.applied;
    then.source_removed = 1;
    emit(n, [&] { return Text(i, "installs a snapshot of the target in the place of both"); });
  }

  template <class Emit>
  void Maintain(const State& s, int i, Emit&& emit) const {
    const Member& member = s.members[i];
    State n = s;
    Member& then = n.members[i];
    then.synced = member.applied;
    emit(n, [&] { return Text(i, "syncs"); });
    n = s;
    then.applied = member.synced;
    emit(n, [&] { return Text(i, "loses power"); });
    const Command last = TargetAt(s, s.length.target);
    const Position seen = rules_.synced ? member.synced : member.applied;
    const uint8_t frozen = SourceAt(s, seen.source).frozen;
    const bool is_frozen = rules_.names_attempt ? frozen == last.attempt : frozen != 0;
    if (last.kind == kExpect && seen.target == s.length.target && is_frozen) {
      n = s;
      then.reported = 1;
      emit(n, [&] { return Text(i, "reports that it is ready"); });
    }
    if (last.kind != kAbsorb) return;
    if (rules_.keeps_expected && TargetAt(s, member.applied.target).kind == kExpect) return;
    n = s;
    then.source_removed = 1;
    then.synced = member.applied;
    emit(n, [&] { return Text(i, "learns that the source is gone, and clears its replica"); });
  }

  MergeReplicaRules rules_;
};

}  // namespace orrery::models
