#pragma once

#include <memory>
#include <string>
#include <vector>

#include "api/protocol/resp/redis_visit.h"
#include "workloads/workload.h"

/// The streams and subscriptions by which a client can learn of writes, in every protocol.
namespace orrery {

/// All keys and channels that are followed begin with it.
inline constexpr char kStreamedPrefix[] = "streams/";
inline constexpr char kStreamedChannel[] = "streams/channel";
inline constexpr char kStreamedList[] = "streams/list";
inline constexpr char kStreamedLog[] = "streams/log";
inline constexpr char kStreamedKeyspace[] = "access-streams";

/// One stream of one client, which is never opened again. Destroying it closes it.
class OpenStream {
 public:
  virtual ~OpenStream() = default;

  /// Opens it at the first call, and waits for the next message. Returns all of its keys and values in any form. The
  /// first message only shows that the stream is open. Suspends. After an error, such as a refusal, the stream is over.
  virtual Result<Bytes> Receive(Deadline deadline) = 0;
};

struct NamedStream {
  std::string name;
  std::unique_ptr<OpenStream> stream;
};

struct StreamTargets {
  std::vector<std::string> redis_addresses;  ///< Of all stores.
  std::string monitored_address;             ///< One of them.
  RedisWords login;                          ///< The command AUTH.
};

/// One stream of each kind that `client` can reach, at stores that `draw` chooses. `client` outlives them. Does not
/// suspend.
std::vector<NamedStream> MakeStreams(WorkloadClient& client, const StreamTargets& targets, Random& draw);

}  // namespace orrery
