#pragma once

#include <map>
#include <memory>
#include <string>

#include "runtime/real/real_options.h"
#include "server/join/dialer.h"

namespace orrery {
class RealProcess;
}

namespace orrery::cli {

/// A joining::Dialer for real networks. It adds a client network to a process for each cluster that it must reach.
/// Create and destroy it on a fiber of that process.
class RealDialer final : public joining::Dialer {
 public:
  /// `process` outlives it.
  RealDialer(RealProcess& process, ClusterTlsOptions tls);
  ~RealDialer() override;

  Result<joining::Greeting> Greet(const std::string& address, Deadline deadline) override;
  Result<joining::ClusterLine> LineTo(ClusterId cluster) override;

 private:
  struct Client;

  RealProcess& process_;
  const ClusterTlsOptions tls_;
  std::map<ClusterId, std::unique_ptr<Client>> clients_;
  std::map<std::string, NodeId> greeted_;  ///< The id under which each address is dialled.
};

}  // namespace orrery::cli
