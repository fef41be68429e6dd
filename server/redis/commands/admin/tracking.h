#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>

#include "api/timestamp.h"
#include "runtime/base/bytes.h"
#include "server/redis/data/prefix_index.h"

namespace orrery {

class Rights;
struct RedisShared;

/// The options that a client has chosen with CLIENT TRACKING.
struct RedisTrackingMode {
  enum class Reads : uint8_t { kAll, kOptIn, kOptOut };
  Reads reads = Reads::kAll;
  bool broadcasts = false;
  bool skips_own_writes = false;
  uint64_t redirect = 0;          ///< The connection that gets its invalidations; 0: its own.
  std::set<Bytes> prefixes = {};  ///< If it broadcasts. None begins another.
  bool has_chosen = false;        ///< CLIENT CACHING applies to its next command.
  std::optional<std::shared_ptr<const Rights>> rights = {};  ///< As of the last review. Null: it had none.
};

/// Tracks which clients of this process may have cached which keys (docs/use/redis/events.md). Whenever it forgets a
/// key, for any reason, it invalidates that key. Clients are identified by their connection numbers. Functions may
/// yield unless stated otherwise.
class RedisTracking {
 public:
  /// `shared` outlives it.
  explicit RedisTracking(const RedisShared& shared) : shared_(shared) {}

  // These do not suspend.
  /// Null: it does not track.
  RedisTrackingMode* ModeOf(uint64_t client);
  void Start(uint64_t client, RedisTrackingMode mode);
  void Stop(uint64_t client);
  /// Empties the client's cache if its rights have changed, as they may by a login. Returns them; null if it has none.
  std::shared_ptr<const Rights> ReviewRights(uint64_t client);
  size_t clients() const { return reading_.size() + broadcasting_.size(); }
  size_t keys() const { return entries_.size(); }

  /// A key whose record has to be read before a client may read it.
  struct Lookup {
    Bytes place;
    uint64_t entry = 0;
  };
  /// Comes before the client's read. A lookup that it returns is either completed or invalidated before that read.
  std::optional<Lookup> Register(uint64_t client, const Bytes& place);
  /// At `read_at`, the key or a field was to expire at `expires_ms` (UINT64_MAX: never, or it was missing). Does not
  /// suspend.
  void Complete(const Lookup& lookup, Timestamp read_at, uint64_t expires_ms);

  /// The record at `place` has changed.
  void OnChange(const Bytes& place, Timestamp commit);
  /// Invalidates the keys that expire by then, and the caches of clients whose rights have changed.
  void OnTime(uint64_t now_ms);
  /// The client has written there, or may have. If it may have cached the key, an invalidation follows its reply.
  void OnOwnWrite(uint64_t client, const Bytes& place);
  void Invalidate(const Bytes& place);
  void InvalidateAll();

 private:
  struct Entry {
    uint64_t number = 0;
    std::set<uint64_t> clients = {};
    Timestamp read_at = Timestamp(UINT64_MAX);  ///< All its clients have seen the commits up to then.
    uint32_t lookups = 0;                       ///< While there are some, `read_at` says nothing.
    uint64_t expires_ms = UINT64_MAX;
  };

  /// If not, ReviewRights has emptied its cache, so it need not be told of the key.
  bool MayRead(uint64_t client, const Bytes& place);
  /// Null `place`: all keys. `reveals`: the receiver must be allowed to read the key. Does not suspend.
  void Send(uint64_t client, const Bytes* place, bool reveals = true);

  const RedisShared& shared_;
  std::map<uint64_t, RedisTrackingMode> reading_;  ///< The clients without BCAST.
  std::map<uint64_t, RedisTrackingMode> broadcasting_;
  RedisPrefixIndex prefixes_;  ///< Of those.
  std::map<Bytes, Entry> entries_;
  std::set<std::pair<uint64_t, Bytes>> expiries_;
  size_t bytes_ = 0;
  uint64_t entries_made_ = 0;
  uint32_t invalidating_ = 0;       ///< Calls that have removed entries, and may not have told all their clients yet.
  uint64_t reviewed_revision_ = 0;  ///< As Authority::Revision().
};

}  // namespace orrery
