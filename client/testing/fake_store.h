#pragma once

#include <functional>
#include <map>
#include <set>
#include <vector>

#include "api/region.h"
#include "api/service.h"
#include "client/testing/fake_rows.h"
#include "runtime/node.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/rpc/rpc_transport.h"

namespace orrery {
struct Runtime;
}

namespace orrery::testing {

/// What a FakeStore serves, and how it misbehaves. Outlives the store.
struct FakeCluster {
  FakeRows rows;
  std::vector<Bytes> borders;  ///< User keys at which regions begin, besides the first. Ascending.
  /// So many times the next requests of a method have their effect, and the answer is lost.
  std::map<StoreMethod, int> lost_answers;
  std::set<StoreMethod> forgotten;      ///< These are answered as if garbage collection had removed the transaction.
  std::map<StoreMethod, int> requests;  ///< How many came.
  std::function<void(StoreMethod)> before_request = {};  ///< May be empty.

  /// Regions are cut anew; requests that name the old ones are refused.
  void Split(Bytes border);
  std::vector<Region> Regions() const;

 private:
  uint64_t version_ = 1;
};

/// Store 1 of a simulated world: it leads all regions, holds all keys, and is the placement driver.
class FakeStore final : public Node {
 public:
  FakeStore(Runtime& runtime, FakeCluster& cluster);
  void RequestStop() override {}
  /// For tests that add methods of their own.
  RpcServer& server() { return server_; }

 private:
  template <class Request, class Response>
  void Serve(StoreMethod method, void (FakeRows::*call)(const Request&, Response&));

  Runtime& runtime_;
  FakeCluster& cluster_;
  RpcTransport transport_;
  RpcServer server_;
  uint64_t last_timestamp_ = 0;
};

}  // namespace orrery::testing
