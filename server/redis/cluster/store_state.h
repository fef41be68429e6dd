#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "server/redis/data/channels.h"
#include "server/redis/data/cursors.h"
#include "server/redis/data/events.h"
#include "server/redis/data/slots.h"

namespace orrery {

class RedisRoster;

/// The in-memory Redis state of one process that other stores query (queries.h).
struct RedisStoreState {
  const std::string address;  ///< Where it serves clients.
  RedisCursors cursors;
  RedisChannels channels = {};
  /// For SCRIPT FLUSH, and for SCRIPT KILL, which returns whether any script ran. Neither suspends; both may be empty.
  std::function<void()> forget_scripts = nullptr;
  std::function<bool()> kill_scripts = nullptr;
  /// Runs the words of another shard's CLIENT LIST, KILL or UNBLOCK, and returns a line for each client that they
  /// concerned. kInvalidArgument if they are malformed. Suspends. May be empty.
  std::function<Result<Bytes>(std::span<const Bytes> words)> act_on_clients = nullptr;
  /// Another store has set notify-keyspace-events. Suspends. May be empty.
  std::function<void(RedisEventFlags)> adopt_event_flags = nullptr;
  /// Under which Sentinel clients have asked any store for the primary, the latest last.
  std::vector<Bytes> service_names = {};
  RedisRoster* roster = nullptr;     ///< Null: no other process serves the same data.
  std::string cluster_address = {};  ///< Where it is a node of a Redis Cluster. Empty: nowhere.
  RedisSlots slots = {};             ///< The slots that it answers for at that address. The roster sets them.
  bool spreads_slots = false;        ///< CLUSTER shows several primaries.
};

}  // namespace orrery
