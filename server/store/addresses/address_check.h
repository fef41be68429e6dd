#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "api/cluster_api.h"
#include "server/store/addresses/dialer.h"

/// Both sides of ClusterMethod::kCheckAddress. A process, the *subject*, asks other stores, the *checkers*, to open new
/// connections to its addresses. Connections that it has opened itself prove nothing about them.
namespace orrery::joining {

/// The most client addresses in one request.
inline constexpr int kCheckedAddressesMax = 16;

/// What the checkers have found out about one address. Inconclusive answers are not counted.
struct AddressTally {
  uint32_t reached = 0;
  uint32_t failed = 0;
  std::string problem = {};  ///< What the first checker that failed has seen, with its id.

  bool is_conclusive() const { return reached + failed > 0; }
  bool is_failure() const { return failed > reached; }
};

/// The result of one round of checks.
struct AddressRound {
  AddressTally own;
  std::vector<AddressTally> clients = {};  ///< In the order of the request.
};

/// Sends `request` to the stores `first`. If one of them reports a failure, or none can tell, it also asks the stores
/// `more`, so that one checker's broken network decides nothing. Suspends.
AddressRound AskCheckers(const ClusterLine& line, const clusterpb::CheckAddressRequest& request,
                         std::span<const StoreId> first, std::span<const StoreId> more);

/// Greets `address` and says whether `subject`, and nobody else, answers there. A name server that fails and a failed
/// TLS handshake are inconclusive, because the cause may lie with this process. Suspends for at most 5 s.
clusterpb::AddressFinding CheckStoreAddress(Runtime& runtime, Dialer& dialer, const std::string& address,
                                            const Greeting& subject);

/// Connects to `address`, a client address of the store at `own`, and hangs up. An address on the loopback fails unless
/// `own` is there too. Suspends for at most 7 s.
clusterpb::AddressFinding CheckClientAddress(Runtime& runtime, Dialer& dialer, const std::string& address,
                                             const std::string& own);

}  // namespace orrery::joining
