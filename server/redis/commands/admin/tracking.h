#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "api/timestamp.h"
#include "runtime/base/bytes.h"

namespace orrery {

struct RedisDisclosure;
struct RedisShared;

/// What CLIENT TRACKING has chosen.
struct RedisTrackingMode {
  enum class Reads : uint8_t { kAll, kOptIn, kOptOut };
  Reads reads = Reads::kAll;
  bool broadcasts = false;
  bool skips_own_writes = false;
  uint64_t redirect = 0;          ///< The connection that gets its invalidations; 0: its own.
  std::set<Bytes> prefixes = {};  ///< If it broadcasts. None begins another.
  bool has_chosen = false;        ///< CLIENT CACHING applies to its next command.
  bool has_lost_redirect = false;
  bool is_emptied = false;  ///< It has read nothing since it was told to forget all keys for lack of rights.
};

/// Which clients of this process may have cached which keys (docs/use/redis/events.md). A key that it forgets, for any
/// reason, is invalidated. Clients are the numbers of their connections. Functions may yield, unless stated.
class RedisTracking {
 public:
  /// `shared` outlives it.
  explicit RedisTracking(const RedisShared& shared) : shared_(shared) {}

  // These do not suspend.
  /// Null: it does not track.
  RedisTrackingMode* ModeOf(uint64_t client);
  void Start(uint64_t client, RedisTrackingMode mode);
  void Stop(uint64_t client);
  size_t clients() const { return modes_.size(); }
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
  /// Invalidates the keys that expire by then.
  void OnTime(uint64_t now_ms);
  /// The client is about to write there. If it has read the key, an invalidation follows its reply.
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

  bool MayRead(uint64_t client, const Bytes& place) const;
  /// Null `key`: all keys. False: the receiver may not learn of it. Does not suspend.
  bool Send(uint64_t client, const Bytes* key, const RedisDisclosure& disclosure);
  /// For a key that the client has read. Does not suspend.
  void SendOrEmpty(uint64_t client, const Bytes& key, const Bytes& place);

  const RedisShared& shared_;
  std::map<uint64_t, RedisTrackingMode> modes_;
  std::set<uint64_t> broadcasting_;
  std::map<Bytes, Entry> entries_;
  std::set<std::pair<uint64_t, Bytes>> expiries_;
  size_t bytes_ = 0;
  uint64_t entries_made_ = 0;
};

}  // namespace orrery
