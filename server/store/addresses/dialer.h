#pragma once

#include <string>
#include <vector>

#include "api/store_address.h"
#include "runtime/base/ids.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"

namespace orrery {
class RpcClient;
struct Runtime;
}  // namespace orrery

/// How stores without a cluster file find or found their cluster (docs/internals/decisions/0026-joining.md).
namespace orrery::joining {

/// The identity of the process that listens at an address.
struct Greeting {
  ClusterId cluster;  ///< Invalid: the process is blank, that is, its data directory is empty.
  NodeId node;

  bool is_blank() const { return !cluster.valid(); }
  /// Requires: it is not blank.
  StoreId store() const { return StoreId(node.value()); }

  friend bool operator==(const Greeting&, const Greeting&) = default;
};

/// Who answers at an address, or why nobody does.
struct Greeted {
  std::string address;
  Result<Greeting> greeting;

  bool is_store() const { return greeting.ok() && !greeting->is_blank(); }
};
using Greetings = std::vector<Greeted>;

/// A client connection to one cluster. The process to be called must be in the address book of `runtime`.
struct ClusterLine {
  Runtime& runtime;
  RpcClient& rpc;
};

/// Connects to processes whose cluster and id are not known yet. It is not part of Runtime, because only real networks
/// exchange a greeting.
class Dialer {
 public:
  virtual ~Dialer() = default;

  /// Returns the numeric addresses of `address`, at least one. All are "host:port". kNotFound: the name does not exist.
  /// kUnavailable: the name server fails or is silent. kInvalidArgument. May suspend.
  virtual Result<std::vector<std::string>> Resolve(const std::string& address, Deadline deadline) = 0;
  /// Opens a new connection to `address`, which is "host:port". Of a name's addresses, the first that accepts it
  /// counts. kWrongTarget: TLS failed, which waiting does not mend. Other errors: nobody answered. Suspends.
  virtual Result<Greeting> Greet(const std::string& address, Deadline deadline) = 0;
  /// For calls to the stores of `cluster`, or to blank processes if it is invalid. The result lives as long as the
  /// dialer. kInvalidArgument names a TLS file. Does not suspend.
  virtual Result<ClusterLine> LineTo(ClusterId cluster) = 0;
};

/// The usual `grace` of GreetAll.
inline constexpr Duration kGreetingGrace = milliseconds(200);

/// Greets every address of every name in `addresses`, which are distinct, at once. Once a store has answered, the
/// others have only `grace` left. Suspends.
///
/// The entries are in the order of `addresses`. A name that leads to one process, or to none, has one entry under that
/// name. Any other has one for each process and each silent address, under numeric addresses in sorted order, except
/// for those that another entry has. Silent addresses do not count if their whole family is silent, because a process
/// may listen on only one of IPv4 and IPv6.
Greetings GreetAll(Runtime& runtime, Dialer& dialer, const std::vector<std::string>& addresses, Deadline deadline,
                   Duration grace);

/// The cluster of the stores among `greetings`; invalid if there are none. kWrongTarget names two addresses that are of
/// different clusters.
Result<ClusterId> CommonCluster(const Greetings& greetings);
/// The stores of `cluster` that have answered.
std::vector<StoreAddress> StoresAmong(const Greetings& greetings, ClusterId cluster);

/// "; ADDRESS: why" for each address at which no store answered.
std::string DescribeAbsentees(const Greetings& greetings);
/// Whether TLS failed for one of them.
bool IsAnyRefused(const Greetings& greetings);

inline constexpr char kCertificateRemedy[] =
    "give every store and command --certificates with files of the same CA, or give it to none";

}  // namespace orrery::joining
