#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "runtime/fiber/task.h"
#include "server/store/addresses/address_verdicts.h"
#include "server/store_config.h"

namespace orrery {

class LinkTable;
class PdClient;

/// Has other stores check this store's addresses, for as long as it runs. Owned by the node.
class AddressWatch {
 public:
  /// The dependencies, which must outlive this object.
  struct Parts {
    Runtime& runtime;
    const StoreConfig& config;
    RpcClient& rpc;
    const PdClient& pd;
    const LinkTable& links;
    AddressVerdicts& verdicts;  ///< Receives the results.
  };

  /// The first round begins once PD has answered. Does not suspend.
  explicit AddressWatch(const Parts& parts);

 private:
  // These three suspend.
  void Run();
  void AwaitCheckers();
  void RunRound(bool with_clients);

  std::vector<StoreId> Checkers() const;
  void Record(const std::string& kind, const std::string& address, const joining::AddressTally& tally);

  const Parts parts_;
  uint64_t rounds_ = 0;
  Task loop_;
};

}  // namespace orrery
