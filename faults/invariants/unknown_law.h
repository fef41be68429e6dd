#pragma once

#include <optional>
#include <string>

#include "runtime/base/ids.h"
#include "runtime/base/time.h"

namespace orrery::faults {

/// The law of unknown outcomes: a client says that nobody knows what became of a write only if nobody can. No checker
/// of histories minds a needless one, which only allows more. Judged for each write whose outcome a client has called
/// unknown; broken as "needless-unknown", of the kind
///
///   unsent  no message had left the client's process since the write began, and none waits for a connection or did
///           so until its call timed out: it certainly had no effect, and will have none
///   early   the client gave up before the write's deadline: asked again the stores would have told, for they remember
///           a session for longer than a run lasts, and none has answered that it has forgotten a transaction
///
/// Whether a write may reach its deadline at all is OperationBound's question.
class UnknownLaw {
 public:
  /// What the world shows of a client's process at one moment.
  struct Sight {
    Instant clock;           ///< In the client's time.
    uint64_t left = 0;       ///< How many messages may have left it: World::MessagesLeft.
    bool waits = false;      ///< One may leave it yet: World::MessagesWait.
    uint64_t forgotten = 0;  ///< AnswerTap::forgotten_answers.
    uint64_t timeouts = 0;   ///< How many of its calls have ended without an answer or a failed connection.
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

  /// The client says that nobody knows. Nothing if that may be so.
  static std::optional<Needless> OnUnknown(const Write& write, const Sight& ended);
};

}  // namespace orrery::faults
