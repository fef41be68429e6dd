#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "api/protocol/resp/redis_visit.h"
#include "api/timestamp.h"
#include "workloads/workload.h"

/// Opens the streams and subscriptions through which a client can learn of writes, in every protocol.
namespace orrery {

/// All keys and channels that are followed begin with it.
inline constexpr char kStreamedPrefix[] = "streams/";
inline constexpr char kStreamedChannel[] = "streams/channel";
inline constexpr char kStreamedList[] = "streams/list";
inline constexpr char kStreamedLog[] = "streams/log";
inline constexpr char kStreamedKeyspace[] = "access-streams";

/// A stream or subscription of one client, in any protocol. It is opened only once, and destroying it closes it.
class OpenStream {
 public:
  virtual ~OpenStream() = default;

  /// Opens it at the first call, and waits for the next message. Returns all of its keys and values in any form. The
  /// first message only shows that the stream is open; that of a Redis stream is empty, or else an error reply.
  /// Suspends. After an error, such as a refusal, the stream is over.
  virtual Result<Bytes> Receive(Deadline deadline) = 0;
  /// A change feed claims to have delivered all commits up to it. Zero for other streams.
  virtual Timestamp checkpoint() const { return {}; }
};

/// When a write that a stream has not delivered counts as missing.
enum class StreamDue : uint8_t {
  kNever,       ///< It may be lost, or wait for a lock or for another store.
  kAtOnce,      ///< Without faults: the stream is at the store that takes the Redis command.
  kCheckpoint,  ///< Once the checkpoint has passed the commit.
};

/// An OpenStream, with its name for reports and the rules for what it must deliver.
struct NamedStream {
  std::string name;
  std::unique_ptr<OpenStream> stream;
  StreamDue due = StreamDue::kNever;
  bool is_for_administrators = false;
};

/// The Redis addresses and the login with which MakeStreams opens its streams.
struct StreamTargets {
  std::vector<std::string> redis_addresses;  ///< Of all stores.
  std::string monitored_address;             ///< The one at which Redis commands are sent.
  RedisWords login;                          ///< The command AUTH.
};

/// One stream of each kind that `client` can reach, at stores that `draw` chooses. `client` outlives them. Does not
/// suspend.
std::vector<NamedStream> MakeStreams(WorkloadClient& client, const StreamTargets& targets, Random& draw);

}  // namespace orrery
