#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace orrery::faults {

/// One line of a trace (docs/explain.md), with the keys, transactions and regions that it names.
struct TimelineEvent {
  int64_t time_nanos = 0;  ///< Virtual time.
  uint64_t event = 0;      ///< The number of the event during which it happened: what --break-at takes.
  std::string actor;       ///< As in the trace: "node2/boot3", "bank0/client1", "network".
  std::string lane;        ///< The machine or client: "node2", "bank0/client1", "network", "invariant".
  /// "begin" and "client" (start and end of an operation), "request", "reply", "lock", "unlock", "commit", "rollback",
  /// "collect", "write", "leader", "region", "split", "merge", "snapshot", "fault", "crash", "boot", "exit", "log",
  /// "note", "violation", "verdict".
  std::string kind;
  std::string text;  ///< One line of printable ASCII; other bytes are escaped.
  /// Escaped as in `text`, without the quotes: txn:bank/7.
  std::vector<std::string> keys;
  std::vector<uint64_t> txns;  ///< Start timestamps. `text` writes them as T and the number.
  std::vector<uint64_t> regions;
  bool witness = false;  ///< Part of the evidence for the violation.
};

/// A run as `explain` and `view` show it. Messages, timers, jobs and disk operations are left out.
struct Timeline {
  std::string title;                  ///< "transactions seed 3".
  std::string outcome;                ///< "ok", or the name of what failed.
  std::string words;                  ///< The witness, several lines. Empty if the run passed.
  std::string repro;                  ///< The command that repeats the run.
  std::vector<TimelineEvent> events;  ///< In order.
  /// Index into `events` of the first moment at which the invariant was false. Nothing if the run passed.
  std::optional<size_t> violation;
};

/// The events of a trace's text. Malformed lines are skipped.
std::vector<TimelineEvent> ParseTrace(std::string_view trace);

}  // namespace orrery::faults
