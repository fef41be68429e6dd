#pragma once

#include <map>
#include <optional>

#include "client/request_sender.h"
#include "workloads/requests/response_check.h"
#include "workloads/workload.h"

namespace orrery {

/// The keyspace and prefix of an episode's keys, and the API version with which its requests address them.
struct EpisodeArea {
  KeyMode mode = KeyMode::kTransactional;
  Keyspace keyspace = {};
  bool v2 = false;    ///< Required for any keyspace but the default one.
  Bytes prefix = {};  ///< Of the user keys. Ends with a slash.
};

/// Sends requests unchanged to the leader of a region, and reports whether an attempt had an unknown outcome. Unlike
/// the client library it never sends duplicates by itself. Serves one operation; its functions suspend.
class RegionChannel {
 public:
  /// The routing cache that a client keeps between operations.
  struct Routes {
    std::map<RegionId, KnownRegion> known;
    StoreId answered;  ///< The store that answered last.
  };
  struct Delivery {
    /// kTimeout. kCancelled: no region holds all of the rows. kNoSpace, kVersionMismatch: it had no effect. kNotFound:
    /// garbage collection has removed the records that would tell. kCorruption: the response is malformed.
    Result<StoreAnswer> answer;
    bool had_unknown_attempt = false;  ///< It may have taken effect, or may still.
  };

  /// The references outlive it. Requires: client.rpc is set.
  RegionChannel(WorkloadClient& client, Routes& routes, EpisodeArea area, Random random, Deadline deadline);

  /// To the region that holds all rows of [first_row, end_row). Sets the routing fields of the request's context. A
  /// read that allows it goes to any replica first.
  Delivery Send(const ModelledMethod& method, google::protobuf::Message& request, const Bytes& first_row,
                const Bytes& end_row);

 private:
  static Bytes Addressed(google::protobuf::Message& request, const Region& region, const RegionMember& member);
  std::optional<StoreAnswer> AskAnyReplica(const ModelledMethod& method, google::protobuf::Message& request,
                                           const Region& region);
  Result<StoreAnswer> AskLeader(const ModelledMethod& method, google::protobuf::Message& request,
                                const RequestSender::Route& route, Delivery& delivery);
  void Remember(const RegionCache::Route& route);

  WorkloadClient& client_;
  Routes& routes_;
  EpisodeArea area_;
  Random random_;
  Deadline deadline_;
  RequestSender sender_;
};

/// In Context::request_source. Whatever carries such a request must not change its meaning.
inline constexpr char kGeneratedRequestSource[] = "generated";

}  // namespace orrery
