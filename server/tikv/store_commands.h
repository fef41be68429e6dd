#pragma once

#include "api/proto/tikvpb.pb.h"
#include "api/protocol/request_observer.h"
#include "api/service.h"
#include "runtime/base/request_stats.h"
#include "runtime/clock.h"
#include "server/store/access/access_control.h"
#include "server/store/raw/raw_service.h"
#include "server/store/txn/bad_request.h"
#include "server/store/txn/too_old_reply.h"
#include "server/store/txn/txn_service.h"
#include "server/tikv/client_gc.h"
#include "server/tikv/region_splitter.h"
#include "server/tikv/tikv_keys.h"
#include "server/tikv/v2_keys.h"
#include "server/tikv/visible_errors.h"

namespace orrery {

/// The services of a store as TiKV's clients see them: whichever way a request comes, its answer speaks of regions in
/// the client's own keys. Owned by the node; the services outlive it.
class StoreCommands {
 public:
  struct Parts {
    RawService& raw;
    TxnService& transactions;
    RegionSplitter& splitter;
    ClientGc& gc;
    StoreId store;
    RequestStats& requests;
    Clock& clock;
    AccessControl* access = nullptr;  ///< Null: access control is off.
  };
  explicit StoreCommands(const Parts& parts) : parts_(parts) {}

  const Parts& parts() const { return parts_; }

  /// Calls a method of the raw service, and suspends as that does.
  template <class Request, class Response>
  void Call(void (RawService::*method)(const CallContext&, const Request&, Reply<Response>), const CallContext& call,
            const Request& request, Reply<Response> reply) const {
    reply = WithVisibleErrors(std::move(reply));
    if (!Allows(call, request, reply)) return;
    if (RequestObserver* observer = parts_.raw.observer()) {
      const std::string& type = Request::descriptor()->name();
      reply = Observed(observer, type.substr(0, type.rfind("Request")), request, std::move(reply));
    }
    (parts_.raw.*method)(call, request, std::move(reply));
  }

  /// Calls a method of the transactional service, and suspends as that does.
  template <class Request, class Response>
  void Call(void (TxnService::*method)(const CallContext&, const Request&, Reply<Response>), const CallContext& call,
            const Request& request, Reply<Response> to_client) const {
    Reply<Response> reply = ExplainTooOld(request, WithVisibleErrors(std::move(to_client)));
    if constexpr (requires { request.context(); }) {
      if (request.context().api_version() == kvrpcpb::APIVersion::V2) {
        Request plain = request;
        const Result<Keyspace> keyspace = TakeV2Prefixes(plain, Keyspace{request.context().keyspace_id()});
        if (!keyspace.ok()) return Refuse(std::string(keyspace.status().message()), std::move(reply));
        plain.mutable_context()->set_keyspace_id(keyspace->id);
        if (!Allows(call, plain, reply)) return;
        auto tell = [reply = std::move(reply), of = *keyspace](Response response) mutable {
          AddV2Prefixes(response, of);
          reply(std::move(response));
        };
        return (parts_.transactions.*method)(call, plain, std::move(tell));
      }
    }
    if (!Allows(call, request, reply)) return;
    (parts_.transactions.*method)(call, request, [this, reply = std::move(reply)](Response response) mutable {
      static_cast<void>(this);  // Unused for responses without a region error.
      if constexpr (requires { response.region_error(); }) {
        if (response.has_region_error()) keys_.Translate(*response.mutable_region_error());
      }
      reply(std::move(response));
    });
  }

 private:
  /// Answers the request if access control refuses it.
  template <class Request, class Response>
  bool Allows(const CallContext& call, const Request& request, Reply<Response>& reply) const {
    if (parts_.access == nullptr) return true;
    const Status allowed = parts_.access->CheckRequest(call.caller, request);
    if (allowed.ok()) return true;
    Response response;
    if constexpr (requires { response.region_error(); }) {
      const std::string why(allowed.message());
      // An earlier attempt may have taken effect, and clients take a key error for proof that none has.
      if (!request.context().is_retry_request()) TellBadRequest(why, response);
      if (response.has_region_error() || response.ByteSizeLong() == 0) {
        *response.mutable_region_error() = FinalRegionError(why);
      }
    }
    std::exchange(reply, {})(std::move(response));
    return false;
  }

  template <class Response>
  static Reply<Response> WithVisibleErrors(Reply<Response> reply) {
    if constexpr (HasOverlookedError<Response>) {
      return [reply = std::move(reply)](Response response) mutable {
        MakeErrorVisible(response);
        reply(std::move(response));
      };
    } else {
      return reply;
    }
  }

  template <class Response>
  static void Refuse(const std::string& why, Reply<Response> reply) {
    Response response;
    TellBadRequest(why, response);
    reply(std::move(response));
  }

  Parts parts_;
  TikvKeys keys_{TikvApi::kTransactional};
};

}  // namespace orrery
