#pragma once

#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "api/keys/keys.h"
#include "api/proto/kvrpcpb.pb.h"
#include "api/service.h"
#include "client/options.h"
#include "client/region_error.h"
#include "client/region_finder.h"
#include "client/request_sender.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/random.h"
#include "runtime/fiber/retry.h"

namespace orrery {

class RpcClient;
struct Runtime;

/// A store in the caller's own process.
class LocalStore {
 public:
  virtual ~LocalStore() = default;

  virtual StoreId id() const = 0;
  /// Serves a request without encoding or sending it. kNotLeader: it does not serve that method this way. After other
  /// errors the request may have its effect all the same. Suspends.
  virtual Status Serve(StoreMethod method, const google::protobuf::MessageLite& request,
                       google::protobuf::MessageLite& response, Deadline deadline) = 0;
};

/// Brings requests about transactional keys to whoever leads their regions. Every such request may be repeated without
/// harm, so it is sent until somebody answers. Many fibers may share one; all functions that take a deadline suspend.
class RegionCaller {
 public:
  using Route = std::shared_ptr<RegionCache::Route>;
  /// A store applies a request in one step, so its size bounds how long other clients wait.
  static constexpr size_t kRequestKeysMax = 1024;
  static constexpr size_t kRequestBytesMax = size_t{1} << 20;

  /// Requires: options.Validate().ok(). The references outlive the caller.
  RegionCaller(Runtime& runtime, RpcClient& rpc, ClientOptions options);

  /// The region that holds a place. kTimeout.
  Result<Route> Locate(const KeyPlace& place, Deadline deadline) { return sender_.Locate(place, deadline); }

  /// Asks the leader of a region until it has answered something else than where to go. Fills in the request's context,
  /// but for what the caller set. kEpochNotMatch: the region is another one now, cut the request anew; kTimeout; others
  /// are final. After an error `*maybe_done` (may be null) is set if the request may have its effect all the same.
  /// kUnknownOutcome: garbage collection has ended all locks of the transaction and may have removed its records.
  template <class Request, class Response>
  Status Ask(const Route& route, StoreMethod method, Request& request, Response& response, Deadline deadline,
             bool* maybe_done = nullptr) {
    const auto region_error = [&response] { return response.has_region_error() ? &response.region_error() : nullptr; };
    size_t keys = 0;
    if constexpr (requires { request.mutations_size(); }) keys = static_cast<size_t>(request.mutations_size());
    if constexpr (requires { request.keys_size(); }) keys = static_cast<size_t>(request.keys_size());
    return Send({.method = method,
                 .keys = keys,
                 .request = request,
                 .context = *request.mutable_context(),
                 .response = response,
                 .region_error = region_error},
                route, deadline, maybe_done);
  }

  /// Asks about the keys of one region.
  using AskPiece = FunctionRef<Status(const Route& route, std::span<const Bytes> keys)>;
  /// Cuts `keys` by region and gives each piece to `ask`, side by side; more than kRequestKeysMax keys of one region go
  /// in several pieces, one after the other. Where that says kEpochNotMatch, those keys are cut anew, without
  /// waiting for other pieces. Ends with the first other error, once every piece has ended. kTimeout.
  /// A keyspace `other` than that of the options only routes: `ask` names it in its requests.
  Status ForEachRegion(std::vector<Bytes> keys, AskPiece ask, Deadline deadline,
                       std::optional<Keyspace> other = std::nullopt);

  /// Calls `attempt` with the route to `place`, and again after a pause while that returns kEpochNotMatch. A walk calls
  /// it for each step, so its pauses do not grow with the regions that it has passed. Suspends.
  Status AtPlace(const KeyPlace& place, Deadline deadline, FunctionRef<Status(const Route&)> attempt);

  /// The first attempt at a request goes directly to `store` if that seems to lead the region. It outlives the caller.
  /// Does not suspend.
  void set_local_store(LocalStore* store) { local_ = store; }
  /// Calls orrery::Retry with the pauses of the client's options.
  Status Retry(Deadline deadline, FunctionRef<NextTry()> attempt) {
    return orrery::Retry(runtime_, sender_.NewBackoff(), deadline, attempt);
  }

  Keyspace keyspace() const { return sender_.options().keyspace; }
  Runtime& runtime() { return runtime_; }
  /// How long one store is given to answer.
  Duration patience() const { return sender_.options().attempt_timeout; }

 private:
  struct Call {
    StoreMethod method;
    size_t keys;  ///< How many the request names.
    google::protobuf::MessageLite& request;
    kvrpcpb::Context& context;
    google::protobuf::MessageLite& response;
    FunctionRef<const errorpb::Error*()> region_error;
  };
  struct Piece {
    Route route;
    std::vector<std::vector<Bytes>> requests;  ///< The keys of each; emptied once it is answered.
    size_t last_request_bytes = 0;
  };

  /// What the pieces of one ForEachRegion share.
  struct Fanout {
    AskPiece ask;
    Deadline deadline;
    Keyspace keyspace;
    Status failed;  ///< The first error.
  };

  /// Sends a request once more, or an old one again.
  bool Repeat(StoreId target, StoreMethod method, const Bytes& request);
  Status Send(const Call& call, const Route& route, Deadline deadline, bool* maybe_done);
  Result<std::vector<Piece>> Cut(std::vector<Bytes>& keys, Keyspace keyspace, Deadline deadline);
  void AskPieces(std::vector<Piece> pieces, Fanout& fanout);
  Status FinishPiece(Piece piece, Fanout& fanout);

  Runtime& runtime_;
  RpcClient& rpc_;
  RequestSender sender_;
  LocalStore* local_ = nullptr;
  struct {
    StoreId target;
    StoreMethod method = StoreMethod::kKvGet;
    Bytes request;
  } old_;  ///< What Repeat may send again.
};

/// The row key of a transactional key.
Bytes TxnRow(ByteView user_key, Keyspace keyspace = {});
/// The user key at a region's border. nullopt: the border lies outside of the keyspace's transactional keys.
std::optional<Bytes> UserKeyAt(const Bytes& border, Keyspace keyspace);
/// The place of that row.
inline KeyPlace PlaceOf(ByteView user_key, Keyspace keyspace = {}) {
  return KeyPlace{.row_key = TxnRow(user_key, keyspace)};
}

}  // namespace orrery
