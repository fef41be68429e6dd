#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "workloads/admin/pd_gateway.h"
#include "workloads/tikv/grpc_line.h"

namespace orrery {

/// A PdGateway over the simulated network. It stays with the member that answered last, and compresses some requests
/// with gzip. Owned by a client process.
class GrpcPdGateway final : public PdGateway {
 public:
  /// `addresses`: "host:port" of each member; not empty. `stores`: where the same processes serve tikvpb.Tikv, whose
  /// methods Call sends there, and watchpb.Feed, which Open reaches there. `runtime` outlives the gateway.
  GrpcPdGateway(Runtime& runtime, const std::map<StoreId, std::string>& addresses,
                const std::map<StoreId, std::string>& stores);

  Result<Reply> Call(const std::string& path, const Bytes& request, Deadline deadline) override;
  Result<Reply> Get(const std::string& target, Deadline deadline) override;
  Result<std::unique_ptr<PdStream>> Open(const std::string& path, size_t member, Deadline deadline) override;

 private:
  struct Member {
    StoreId store;
    std::string address;
    std::string store_address;
    std::unique_ptr<GrpcLine> line;
    std::unique_ptr<GrpcLine> store_line;
  };
  using Attempt = std::function<Result<Bytes>(Member& member, Deadline deadline)>;

  /// Suspends.
  Result<Reply> TryMembers(size_t& position, const Attempt& attempt, Deadline deadline);

  Runtime& runtime_;
  Random random_;
  std::vector<Member> members_;
  size_t grpc_position_ = 0;
  size_t http_position_ = 0;
};

}  // namespace orrery
