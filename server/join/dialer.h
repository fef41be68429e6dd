#pragma once

#include <string>
#include <vector>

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
};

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

  /// `address` is "host:port". kWrongTarget: TLS failed, which waiting does not mend. Other errors: nobody answered.
  /// Suspends. Requires: no other call for this address is under way.
  virtual Result<Greeting> Greet(const std::string& address, Deadline deadline) = 0;
  /// For calls to the stores of `cluster`, or to blank processes if it is invalid. The result lives as long as the
  /// dialer. kInvalidArgument names a TLS file. Does not suspend.
  virtual Result<ClusterLine> LineTo(ClusterId cluster) = 0;
};

/// Greets all of `addresses`, which are distinct, at once, and returns the results in their order. Once a store has
/// answered, the others have only `grace` left. Suspends.
std::vector<Result<Greeting>> GreetAll(Runtime& runtime, Dialer& dialer, const std::vector<std::string>& addresses,
                                       Deadline deadline, Duration grace);

/// The cluster of the stores among `greetings`; invalid if there are none. kWrongTarget names two of `addresses` that
/// are of different clusters.
Result<ClusterId> CommonCluster(const std::vector<std::string>& addresses,
                                const std::vector<Result<Greeting>>& greetings);

/// "; ADDRESS: why" for each of `addresses` at which no store answered.
std::string DescribeAbsentees(const std::vector<std::string>& addresses,
                              const std::vector<Result<Greeting>>& greetings);
/// Whether TLS failed for one of them.
bool IsAnyRefused(const std::vector<Result<Greeting>>& greetings);

inline constexpr char kCertificateRemedy[] =
    "give every store and command --certificates with files of the same CA, or give it to none";

}  // namespace orrery::joining
