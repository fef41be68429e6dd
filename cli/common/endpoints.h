#pragma once

#include <string>
#include <vector>

#include "runtime/real/real_options.h"
#include "server/store_config.h"

/// What `--endpoints` has instead of a cluster file.
namespace orrery {
class RpcClient;
struct Runtime;
}  // namespace orrery

namespace orrery::cli {

/// Fills in the id of `cluster`, and the stores that answer at `endpoints`. `process` has the client's id and TLS
/// files. kUnavailable, with each reason: none answers. kWrongTarget: they are of different clusters, or refuse the
/// client. Blocks for `timeout` at most.
Status IdentifyEndpoints(const std::vector<std::string>& endpoints, RealOptions process, Duration timeout,
                         ClusterConfig& cluster);

/// Asks those stores whether there is a placement driver, and adds the other stores to `cluster` and the address book
/// as far as they are told by `deadline`. With a placement driver all count as its members, since each knows who holds
/// it. Suspends.
void DiscoverStores(Runtime& runtime, RpcClient& rpc, Deadline deadline, ClusterConfig& cluster);

}  // namespace orrery::cli
