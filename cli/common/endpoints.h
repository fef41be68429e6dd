#pragma once

#include <string>
#include <vector>

#include "server/store/addresses/dialer.h"
#include "server/store_config.h"

/// The port of an address in `--endpoints` that names none.
namespace orrery {
class RpcClient;
struct Runtime;
}  // namespace orrery

namespace orrery::cli {

inline constexpr int kDefaultStorePort = 7700;

/// Adds the port to a bare host. Anything else is returned as it is, also what is no address.
std::string WithDefaultPort(const std::string& address, int port = kDefaultStorePort);
/// The distinct addresses of "HOST[:PORT],...", each with its port. kInvalidArgument names one that is wrong.
Result<std::vector<std::string>> ParseStoreAddresses(const std::string& list);

/// Fills in the id of `cluster`, and the stores that answer at `endpoints`. kUnavailable, with each reason: none
/// answers. kWrongTarget: they are of different clusters, or refuse the client. Suspends.
Status IdentifyEndpoints(Runtime& runtime, joining::Dialer& dialer, const std::vector<std::string>& endpoints,
                         Deadline deadline, ClusterConfig& cluster);

/// Asks those stores whether there is a placement driver, and adds the other stores to `cluster` and the address book
/// as far as they are told by `deadline`. With a placement driver all count as its members, since each knows who holds
/// it. Suspends.
void DiscoverStores(Runtime& runtime, RpcClient& rpc, Deadline deadline, ClusterConfig& cluster);

}  // namespace orrery::cli
