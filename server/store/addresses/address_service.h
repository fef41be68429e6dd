#pragma once

#include "api/cluster_api.h"
#include "server/store/addresses/dialer.h"
#include "server/store_config.h"

namespace orrery {

class LinkTable;
class RpcServer;

/// Answers ClusterMethod::kCheckAddress: checks the addresses of other processes for them. Owned by the node.
class AddressService {
 public:
  /// The dependencies, which must outlive this object.
  struct Parts {
    Runtime& runtime;
    const StoreConfig& config;
    const LinkTable& links;
    joining::Dialer* dialer;  ///< Null: every answer is inconclusive.
  };

  explicit AddressService(const Parts& parts) : parts_(parts) {}

  /// Does not suspend.
  void RegisterAt(RpcServer& server);

 private:
  // These three suspend.
  Result<Bytes> Answer(ByteView bytes);
  clusterpb::AddressFinding CheckSubject(const std::string& address, const joining::Greeting& subject);
  void CheckClients(const clusterpb::CheckAddressRequest& request, clusterpb::CheckAddressResponse& response);

  bool IsOutOfTouch(const joining::Greeting& subject) const;

  const Parts parts_;
};

}  // namespace orrery
