#pragma once

#include <cstdint>
#include <map>

#include "runtime/base/bytes.h"

namespace orrery::migrate {

/// The identity by which format 0 detects a duplicate write.
struct Format0WriteId {
  uint64_t session = 0;
  uint64_t sequence = 0;
  uint64_t lowest_unanswered = 0;
};

/// The session table of release 0.0.1, reduced to what decides whether a logged write takes effect. Its rules and
/// limits are part of format 0. Every `index` is a position in the Raft log. Never suspends.
class Format0Sessions {
 public:
  /// The stored checkpoint first, if there is one, then each journal row in order. kCorruption.
  Status LoadCheckpoint(ByteView bytes);
  Status LoadJournal(ByteView bytes);

  /// The `ordinal`-th command of an entry opens a session that expires after `ttl_entries` entries without use.
  void Open(uint64_t index, uint64_t ordinal, uint64_t ttl_entries);
  /// False for a duplicate, for a write that its client gave up, and for one of an expired session.
  bool Admit(uint64_t index, const Format0WriteId& id);
  /// Requires: just admitted. `result_bytes`: size of the value that a failed compare-and-swap found, else 0.
  void Remember(const Format0WriteId& id, uint64_t result_bytes);
  /// After the commands of each entry that is not a membership change.
  void FinishEntry(uint64_t index);

 private:
  struct Client {
    uint64_t last_used = 0;
    uint64_t ttl_entries = 0;
    uint64_t forgotten_below = 1;
    uint64_t result_bytes = 0;
    std::map<uint64_t, uint64_t> results;  ///< Sizes in bytes, by sequence.

    bool ExpiredAt(uint64_t index) const { return last_used + ttl_entries < index; }
    void Use(uint64_t index, uint64_t lowest_unanswered);
    void Remember(uint64_t sequence, uint64_t bytes);
    void ForgetOldest();
  };

  std::map<uint64_t, Client> clients_;
};

}  // namespace orrery::migrate
