#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "raft/region/store/envelope.h"
#include "runtime/base/ids.h"

namespace orrery {

/// Why a replica wakes.
enum class WakeCause : uint8_t {
  kRequest,    ///< Somebody wants something of it.
  kMessage,    ///< Raft has got a message.
  kSilence,    ///< A store that it counts on says nothing any more.
  kRestart,    ///< A store that it counts on was started anew.
  kReturn,     ///< A store that was silent is heard again.
  kNoSleeper,  ///< Its leader does not sleep.
};

/// The sleep of one replica. A region in which nothing happens needs no ticks and no heartbeats:
///
///   1. A leader that was idle for a while (a short one if nobody has asked for the region since it last slept), and
///      whose members have everything and answered its last heartbeats, asks them behind the next heartbeats to
///      sleep.
///   2. A member that follows it, and has nothing to do either, sleeps and says so.
///   3. Once all members sleep, and if nothing happened since it asked, the leader sleeps, too. Otherwise its next
///      heartbeats wake them.
///
/// A member on a silent store is absent. The leader sleeps without it, provided that the others are a majority.
///
/// Whoever sleeps wakes by any message of Raft, by a request, and when a store that it counts on falls silent, returns
/// or was started anew (StoreContacts): a follower counts on its leader's store, a leader on those of all members. A
/// replica that wakes alone misses heartbeats, so it campaigns, and that wakes the others. A follower that is woken by
/// anybody but its leader wakes the leader, which may not hear the same. As a last resort sleeping followers repeat now
/// and then, each in its turn, whom they follow (EnvelopeItemKind::kAsleep), and are told if it does not sleep or leads
/// no more.
///
/// Nothing of this concerns safety. Without ticks a follower's promise not to elect another leader only lasts longer,
/// and the leader gives up its lease.
class SleepState {
 public:
  struct Question {
    uint64_t round = 0;  ///< The heartbeats behind which it leaves.
    LogIndex last;       ///< The end of the log as of then.
    bool sent = false;
    std::vector<PeerId> agreed;

    bool HasAgreed(PeerId peer) const { return std::find(agreed.begin(), agreed.end(), peer) != agreed.end(); }
  };

  bool asleep() const { return asleep_; }
  void FallAsleep() {
    asleep_ = true;
    requested_ = false;
    question.reset();
  }
  /// Something happens. If it was `requested`, more requests may follow. True if it slept.
  bool Wake(bool requested) {
    idle_ticks_ = 0;
    requested_ |= requested;
    question.reset();
    return std::exchange(asleep_, false);
  }
  /// One tick of a leader. True if nothing has happened for `after` ticks, or for `unasked` if nobody asks for the
  /// region: after a restart thousands are awake, and each costs something. `after` 0: never.
  bool Tick(uint32_t after, uint32_t unasked) {
    const uint32_t enough = requested_ ? after : std::min(after, unasked);
    if (idle_ticks_ < enough) ++idle_ticks_;
    return enough != 0 && idle_ticks_ >= enough;
  }

  std::optional<Question> question;  ///< Leader: under way.
  std::optional<SleepNote> asked;    ///< Others: by their leader, and not answered yet.

 private:
  bool asleep_ = false;
  bool requested_ = false;  ///< Since it last slept.
  uint32_t idle_ticks_ = 0;
};

}  // namespace orrery
