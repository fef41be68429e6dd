#pragma once

#include <map>
#include <string>
#include <vector>

#include "api/keys/keys.h"
#include "tests/cluster/tikv/tikv_scene.h"

namespace orrery::tikv_scene {

/// A gRPC client for simulated tests that finds leaders and reconnects. Used by one fiber of the client node; the
/// cluster outlives it. All calls suspend, and fail the test if the cluster stays unavailable.
class RoutingClient {
 public:
  struct Answer {
    std::string status;  ///< The gRPC code; empty if the connection failed or no answer came.
    std::vector<Bytes> messages;

    /// Requires: there is a message.
    template <class Response>
    Response As() const {
      Response response;
      REQUIRE(!messages.empty());
      REQUIRE(response.ParseFromString(messages.front()));
      return response;
    }
  };

  explicit RoutingClient(Cluster& cluster) : cluster_(cluster) {}

  /// One attempt at `port` (of sim_ports.h) of a store. A call that stays open is cancelled after `answers` messages.
  Answer Send(uint64_t store, const std::string& port, const std::string& path, const std::vector<Bytes>& requests,
              size_t answers = SIZE_MAX);
  /// Tries the members of the placement driver until one is available.
  Answer AskPd(const std::string& path, const std::vector<Bytes>& requests, const std::string& port = faults::kPdV2Port,
               size_t answers = SIZE_MAX);
  /// A new timestamp.
  uint64_t Now();
  /// The region of a row, once it has a leader.
  pdpb::GetRegionResponse Locate(const Bytes& row);
  void Sleep(Duration span);

  /// Sends `request` to the leader for `row`, and retries region errors as clients do. A `method` without a leading
  /// slash is one of tikvpb.Tikv.
  template <class Response, class Request>
  Response AskStore(const std::string& method, const Bytes& row, Request request) {
    const std::string path = method.starts_with('/') ? method : "/tikvpb.Tikv/" + method;
    for (int attempt = 0;; Backoff(++attempt, path)) {
      request.mutable_context()->MergeFrom(ContextOf(Locate(row)));
      const Answer answer =
          Send(request.context().peer().store_id(), faults::kStorePort, path, {request.SerializeAsString()});
      if (answer.status != "0") continue;
      auto response = answer.As<Response>();
      if (!response.has_region_error() || response.region_error().has_raft_entry_too_large()) return response;
    }
  }

  /// Commits one key in a transaction of its own, through API V2.
  void CommitKey(Keyspace keyspace, const Bytes& key, const Bytes& value);
  /// Reads one key through API V2.
  kvrpcpb::GetResponse ReadKey(Keyspace keyspace, const Bytes& key, uint64_t version);

  GrpcTestClient::Headers headers;  ///< Of every call.

 private:
  void Backoff(int attempt, const std::string& what);

  Cluster& cluster_;
  std::map<std::string, Visitor> connections_;
  uint64_t pd_leader_ = 1;
};

}  // namespace orrery::tikv_scene
