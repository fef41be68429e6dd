#pragma once

#include <optional>
#include <string>
#include <vector>

#include "faults/capsule/fault_entry.h"
#include "runtime/base/ids.h"
#include "runtime/base/time.h"

namespace orrery::faults {

/// The law of unknown outcomes: a client says that nobody knows what became of a write only if nobody can. No checker
/// of histories minds a needless one, which only allows more. Judged for each write whose outcome a client has called
/// unknown; broken as "needless-unknown", of the kind
///
///   unsent  no message had left the client's process since the write began, and none waits for a connection: it
///           certainly had no effect, and will have none
///   early   the client gave up before the write's deadline: asked again the stores would have told, for they remember
///           a session for longer than a run lasts
///   calm    for kPatience on end, since the client itself last waited (for somebody else's transaction, or of its own
///           accord), nothing kept anybody from answering
class UnknownLaw {
 public:
  static constexpr Duration kPatience = seconds(3);

  /// What the world shows of a client's process at one moment.
  struct Sight {
    Duration now{0};     ///< In the world's time.
    Instant clock;       ///< In the client's.
    uint64_t left = 0;   ///< How many messages may have left it: World::MessagesLeft.
    bool waits = false;  ///< One may leave it yet: World::MessagesWait.
  };
  /// A write under way.
  struct Write {
    NodeId process;
    Duration timeout{0};
    Sight begun;
  };
  struct Needless {
    std::string kind;
    std::string words;
  };

  /// Once a fault is over, everybody is at work again after `recovery`.
  explicit UnknownLaw(Duration recovery) : recovery_(recovery) {}

  /// A fault begins.
  void OnFault(const FaultEntry& fault, Duration now);
  /// For so long something else may keep somebody from answering.
  void OnHindrance(Duration hindrance, Duration now);
  /// The client says that nobody knows. Nothing if that may be so.
  /// `waited_until`, by the client's clock: until then it was not the cluster that kept the write.
  std::optional<Needless> OnUnknown(const Write& write, const Sight& ended,
                                    Instant waited_until = Instant::Min()) const;
  /// The longest stretch without a hindrance in this span of the world's time; not positive if there is none.
  Duration LongestCalm(Duration begin, Duration end) const;

 private:
  struct Span {
    Duration begin;
    Duration end;
  };

  Duration recovery_;
  Duration hindered_until_{0};
  std::vector<Span> calm_;  ///< Of at least kPatience, that are over.
};

/// How long a fault may keep stores from answering writes, since it began. Those from which only an operator's change
/// of members recovers: for the rest of the run.
Duration HindranceOf(const FaultEntry& fault);

}  // namespace orrery::faults
