#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "runtime/real/real_options.h"
#include "server/store/addresses/dialer.h"

namespace orrery {
class RealProcess;
}

namespace orrery::cli {

/// A joining::Dialer for real networks. It adds a client network to a process for each cluster that it must reach.
/// Use it on fibers of that process.
class RealDialer final : public joining::Dialer {
 public:
  /// `process` outlives it.
  RealDialer(RealProcess& process, ClusterTlsOptions tls);
  ~RealDialer() override;

  Result<std::vector<std::string>> Resolve(const std::string& address, Deadline deadline) override;
  Result<joining::Greeting> Greet(const std::string& address, Deadline deadline) override;
  Result<joining::ClusterLine> LineTo(ClusterId cluster) override;

 private:
  struct Client;

  RealProcess& process_;
  const ClusterTlsOptions tls_;
  std::map<ClusterId, std::unique_ptr<Client>> clients_;
  uint64_t greetings_ = 0;  ///< Each greeting dials under an id of its own, so that none gets another's answer.
};

}  // namespace orrery::cli
