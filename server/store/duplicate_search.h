#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_transport.h"
#include "server/store_config.h"

namespace orrery {

/// Looks for a second process with this store's id, and decides whether this one may run.
///
/// It connects as a client, because two processes with one id displace each other's connections, and other stores may
/// refuse either of them. Each process decides only about itself, and only while the other one answers, so a store
/// whose old process is dead is never refused. Every request is one that release 0.1.0 answers or rejects as unknown.
class DuplicateSearch {
 public:
  struct Parts {
    /// A runtime with a client's node id, for this search alone. Its address book holds the stores of the cluster file.
    /// It must outlive the search.
    Runtime& client;
    /// The address on which this process listens, as "host:port".
    std::string listen_address;
  };

  /// Does not suspend.
  DuplicateSearch(const Parts& parts, const StoreConfig& config);

  /// Checks for a duplicate before this process listens. Returns kAlreadyExists if another process answers with this
  /// id, at an address that the configuration or the cluster has for it. Suspends for at most 1.5 s.
  Status CheckBeforeStart();
  /// Watches for a duplicate that was paused or unreachable when this process started. The process whose address the
  /// cluster uses stays; if that is unknown, the older one stays. Suspends until this process has to exit, and then
  /// returns kAlreadyExists with the reason.
  Status AwaitDuplicate();

 private:
  /// A duplicate process, and why it takes precedence. At most one flag is set, and neither if this process stays.
  struct Sighting {
    std::string address;
    bool is_in_use = false;
    bool is_older = false;
  };
  /// The addresses at which a process with this store's id may be running.
  struct Whereabouts {
    std::set<std::string> addresses;
    std::set<std::string> dialled_first;  ///< The addresses that some other store tries first.
  };

  Deadline In(Duration span) const;
  // The steps of the search. Each suspends, and `timeout` applies to each round of requests.
  Sighting Search(Duration timeout);
  Whereabouts QueryWitnesses(Duration timeout);
  std::string QueryPd(Duration timeout);
  std::optional<std::string> Identify(std::set<std::string> addresses, Duration timeout);

  Runtime& client_;
  const StoreId store_;
  const std::string address_;
  const std::string listen_address_;
  const std::string listed_address_;  ///< This store's address in the cluster file; empty if it has none.
  const std::vector<StoreId> drivers_;
  const std::vector<StoreId> witnesses_;  ///< The other stores that are asked for this store's address.
  const Instant started_;
  RpcTransport transport_;
  RpcClient rpc_;
};

}  // namespace orrery
