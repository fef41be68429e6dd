#pragma once

#include <vector>

#include "pd/service/pd_leader.h"
#include "runtime/clock.h"
#include "runtime/fiber/change_scope.h"
#include "runtime/fiber/fiber.h"
#include "runtime/fiber/retry.h"
#include "runtime/runtime.h"
#include "server/tikv/serve_unary.h"
#include "server/tikv/tikv_pd.h"

/// What the files of TikvPd have in common.
namespace orrery {

/// Clients look at versions to learn what they may ask.
inline constexpr char kLikeTikv[] = "8.5.0";

metapb::Store ToProto(StoreId id, const StoreRecord& record);

inline GrpcCode GrpcCodeOf(StatusCode code) {
  switch (code) {
    case StatusCode::kInvalidArgument: return GrpcCode::kInvalidArgument;
    case StatusCode::kWrongTarget: return GrpcCode::kFailedPrecondition;
    case StatusCode::kNotFound: return GrpcCode::kNotFound;
    case StatusCode::kAlreadyExists: return GrpcCode::kAlreadyExists;
    case StatusCode::kConflict: return GrpcCode::kAborted;
    case StatusCode::kBusy: return GrpcCode::kResourceExhausted;
    default: return GrpcCode::kUnavailable;
  }
}

/// Ends a call with an error in the words that clients look for.
inline void FinishWithError(GrpcServerCall& call, const Status& status) {
  const bool elsewhere = status.code() == StatusCode::kNotLeader;
  call.Finish(GrpcCodeOf(status.code()), elsewhere ? std::string_view("not leader") : status.message());
}

template <class Ready>
void TikvPd::AwaitLeader(Ready ready) const {
  constexpr Duration kPdTimeout = milliseconds(2500);  // Clients wait three seconds.
  constexpr Duration kLookAgain = milliseconds(50);
  const Deadline deadline = Deadline::After(parts_.runtime.clock.Now(), kPdTimeout);
  PollUntil(parts_.runtime, kLookAgain, deadline, ready);
}

/// Refuses what is meant for another cluster, and says in the answer whose it is.
template <class Request, class Response>
Status TikvPd::Run(Serve<Request, Response> serve, const Request& request, Response& response) {
  const uint64_t cluster = parts_.config.cluster.value();
  if constexpr (requires { request.header().cluster_id(); }) {
    const uint64_t meant = request.header().cluster_id();
    if (meant != 0 && meant != cluster) {
      return Status(StatusCode::kWrongTarget,
                    "mismatch cluster id, need " + std::to_string(cluster) + " but got " + std::to_string(meant));
    }
  }
  response.mutable_header()->set_cluster_id(cluster);
  return AsOneChange([&] { return (this->*serve)(request, response); });
}

template <class Request, class Response>
void TikvPd::Add(GrpcMethods& methods, const char* name, Serve<Request, Response> serve) {
  AddInOrder<Request>(methods, name, requests_,
                      [this, serve](GrpcServerCall& call, const std::vector<Request>& requests) {
                        for (const Request& request : requests) {
                          if (call.gone()) return false;
                          Response response;
                          if (const Status status = Run(serve, request, response); !status.ok()) {
                            FinishWithError(call, status);
                            return false;
                          }
                          call.Send(response);
                        }
                        return true;
                      });
}

}  // namespace orrery
