#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace orrery::faults {

/// One line of a trace (docs/simulate/explain.md), with the keys, transactions and regions that it names.
struct TimelineEvent {
  int64_t time_nanos = 0;  ///< Virtual time.
  uint64_t event = 0;      ///< The number of the event during which it happened: what --break-at takes.
  std::string actor;       ///< As in the trace: "node2/boot3", "bank0/client1", "network".
  std::string lane;        ///< The machine or client: "node2", "bank0/client1", "network", "nemesis", "invariant".
  /// "begin" and "client" (start and end of an operation), "request", "reply", "no_reply", "lock", "unlock", "commit",
  /// "rollback", "collect", "write", "safe_point", "fence", "leader", "region", "split", "merge", "replica",
  /// "snapshot", "raft", "redis", "fault", "crash", "boot", "exit", "log", "note", "anomaly", "violation", "verdict";
  /// of disks "disk", "disk_error", "lost" (synced bytes) and "dropped" (others).
  std::string kind;
  std::string text;  ///< One line of printable ASCII; other bytes are escaped.
  /// Escaped as in `text`, without the quotes: account/000007. The rows of a Redis key have that key's name.
  std::vector<std::string> keys;
  std::vector<uint64_t> txns;  ///< Start timestamps.
  std::vector<uint64_t> regions;
  bool witness = false;  ///< Part of the evidence for the violation.
};

/// The keys, transactions, regions and lanes that an explanation is about.
struct Subject {
  std::set<std::string> keys;
  std::set<uint64_t> txns;
  std::set<uint64_t> regions;
  std::set<std::string> lanes;

  bool HasKeyOf(const TimelineEvent& event) const;
  bool HasTxnOf(const TimelineEvent& event) const;
  bool HasRegionOf(const TimelineEvent& event) const;
  bool empty() const { return keys.empty() && txns.empty() && regions.empty() && lanes.empty(); }
};

/// A run as `explain` and `view` show it. Messages, timers, jobs and most disk operations are left out.
struct Timeline {
  std::string title;                  ///< "transactions seed 3".
  std::string outcome;                ///< "ok", or the name of what failed.
  std::string words;                  ///< The witness, several lines. Empty if the run passed.
  std::string repro;                  ///< The command that repeats the run.
  std::vector<TimelineEvent> events;  ///< In order.
  /// Index into `events` of the first moment at which the invariant was false. Nothing if the run passed.
  std::optional<size_t> violation;
  /// Index of the first "anomaly" up to then that concerns the witness, else of the first at all.
  std::optional<size_t> anomaly;
  Subject subject;  ///< Of the anomaly if there is one, else of the witness.
  /// True if the failure is a lack of progress, and no broken rule of safety.
  bool is_stall = false;
  std::string waits;                  ///< What FollowStall() says about the run.
  std::vector<std::string> settings;  ///< SettingsLines() of a failing run, unless `serve` recorded it.
};

/// The five columns of a line of a trace. `event` is 0 if the line is no event.
struct TraceLine {
  int64_t time_nanos = 0;
  uint64_t event = 0;
  std::string_view actor;
  std::string_view kind;
  std::string_view text;
};

/// Visits the lines in order, and skips malformed ones.
void ForEachTraceLine(std::string_view trace, const std::function<void(const TraceLine&)>& visit);
/// Removes the first word, with the blanks around it, from `text` and returns it.
std::string_view TakeWord(std::string_view& text);
/// Removes `prefix` from `text`, and returns whether it was there.
bool TakePrefix(std::string_view& text, std::string_view prefix);
/// Escapes every byte that is not printable ASCII.
std::string AsciiOnly(std::string_view text);
/// The TimelineEvent::lane of an actor.
std::string LaneOf(std::string_view actor);

/// The events of a trace's text. Malformed lines are skipped. With the trace's debug lines, operations get the keys
/// and transactions of their requests.
std::vector<TimelineEvent> ParseTrace(std::string_view trace);

/// Whether it is a change of one key's rows: "lock", "unlock", "commit", "rollback", "collect" or "write".
bool IsRowChange(const TimelineEvent& event);

/// The stores that `text` names as "store 2", "store2" or "node2".
std::set<uint64_t> StoresIn(std::string_view text);

/// The ordinal of a "begin" or "client" event; 0 if it has none.
uint64_t OrdinalOf(const TimelineEvent& event);

/// The name under which events list the escaped key `key`: itself, or for a row of a Redis key that key's name.
std::string ListedKey(std::string_view key);

/// The numbers that directly follow `prefix` at the start of a word, outside of quotes, in order.
std::vector<uint64_t> NumbersAfter(std::string_view text, std::string_view prefix);

}  // namespace orrery::faults
