#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "api/timestamp.h"
#include "runtime/base/random.h"
#include "runtime/network.h"
#include "runtime/rpc/rpc_frame.h"
#include "workloads/tikv/grpc_line.h"

namespace pdpb {
class Timestamp;
}

namespace orrery {

/// Where a store serves TiKV's clients.
struct TikvAddresses {
  std::string store;             ///< tikvpb.Tikv
  std::string placement;         ///< pdpb.PD, as clients of API V2 know it.
  std::string placement_v1;      ///< The same for transactional clients of API V1,
  std::string placement_v1_raw;  ///< and for raw ones.
};

/// The network of a client process that speaks TiKV's protocol: what our own client asks of stores, and of the
/// placement driver for timestamps and regions, goes by gRPC to the doors that other people's clients use. So all
/// workloads, with their laws, put these doors to the test. What the protocol has no words for goes the usual way.
class TikvNetwork final : public Network {
 public:
  using AddressesOf = std::function<TikvAddresses(NodeId store)>;

  /// `runtime` outlives it.
  TikvNetwork(Runtime& runtime, AddressesOf addresses);
  ~TikvNetwork() override;

  Endpoint self() const override;
  void Send(Endpoint to, Channel channel, Bytes message) override;
  void Listen(Channel channel, Receiver* receiver) override;
  size_t QueuedBytes(Endpoint to) const override;

  /// How many requests went by gRPC.
  uint64_t sent() const { return sent_; }

 private:
  /// False: the protocol has no words for it.
  bool SendByGrpc(Endpoint to, const RpcRequestFrame& request);
  void AskStore(Endpoint to, const RpcRequestFrame& request, Deadline deadline);
  void AskForTimestamps(Endpoint to, const RpcRequestFrame& request);
  void AskForRegions(Endpoint to, const RpcRequestFrame& request, Deadline deadline);
  /// The last of `count` timestamps that a message told. Asserts that there are so many, and all behind `after`.
  Timestamp Hear(const pdpb::Timestamp& told, uint32_t count, Timestamp after);
  GrpcLine& LineTo(const std::string& address, const std::string& forwarded_host = "");
  /// `store`, or one that may forward to it. As with TiKV's Go client, that is mostly while it does not answer.
  NodeId FirstHopTo(NodeId store, const RpcRequestFrame& request);
  /// As if `from` had answered by our own protocol.
  void Answer(Endpoint from, RpcCallId id, const Result<Bytes>& answer);

  Runtime& runtime_;
  Random random_;
  AddressesOf addresses_;
  Receiver* receiver_ = nullptr;
  uint64_t sent_ = 0;
  Timestamp newest_;                ///< That this process has heard of.
  std::map<NodeId, bool> answers_;  ///< Whether the last call that a store was sent has been answered.
  std::map<std::string, std::unique_ptr<GrpcLine>> lines_;  ///< By address and forwarded host.
};

}  // namespace orrery
