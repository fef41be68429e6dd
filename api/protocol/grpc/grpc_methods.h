#pragma once

#include <google/protobuf/message_lite.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "api/protocol/grpc/grpc_text.h"
#include "runtime/base/bytes.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"

/// What services see of gRPC: calls, and who answers them. All of it runs on the node's loop.
namespace orrery {

class Rights;
struct PeerIdentity;

/// A call as those see it who answer it: shared, and harmless once the client has gone.
class GrpcServerCall : public std::enable_shared_from_this<GrpcServerCall> {
 public:
  virtual ~GrpcServerCall() = default;

  /// Nobody waits for an answer.
  virtual bool gone() const = 0;
  /// In this node's clock.
  virtual Deadline deadline() const = 0;
  /// As Stream::Identity; null once the client has gone.
  virtual const PeerIdentity* caller() const = 0;
  /// The host that the client wants this call forwarded to, in TiKV's protocol. Empty if none, or the client has gone.
  virtual std::string_view forwarded_host() const { return {}; }
  /// In etcd's protocol: the client wants an error rather than wait for a leader.
  virtual bool requires_leader() const { return false; }
  /// Asks GrpcHandler::MaySend first. Does not suspend; has no effect once the call is over.
  virtual void Send(const google::protobuf::MessageLite& message) = 0;
  /// As Send, but it may be encoded and destroyed away from the loop, and later messages may overtake it. Finish with
  /// kOk does not.
  virtual void SendLarge(std::unique_ptr<google::protobuf::MessageLite> message) { Send(*message); }
  /// As Send. Only the first time counts.
  virtual void Finish(GrpcCode code = GrpcCode::kOk, std::string_view message = {}) = 0;
  /// GrpcHandler::BeforeWrite is called once, when everybody has run who is ready now.
  virtual void AskBeforeWrite() = 0;
  /// GrpcHandler::OnSent is called once, when the client has made room for all messages so far; never if it goes.
  virtual void AskWhenSent() = 0;
};

/// Answers one call. Lives until the client has gone and nobody holds the call any more. No function suspends, except
/// that a large message is passed in a fiber, where YieldAfterWork takes effect.
class GrpcHandler {
 public:
  virtual ~GrpcHandler() = default;
  /// `message` dies with the call of this function.
  virtual void OnMessage(GrpcServerCall& call, ByteView message) = 0;
  /// The client says nothing more, and may still listen.
  virtual void OnHalfClose(GrpcServerCall&) {}
  virtual void OnGone() {}
  virtual void BeforeWrite(GrpcServerCall&) {}
  virtual void OnSent(GrpcServerCall&) {}
  /// Nothing is open that the client has asked for: the call may end here when somebody has to go. Asked only once a
  /// message has come.
  virtual bool idle() const { return false; }
  /// It counts the requests within its messages itself.
  virtual bool counts_requests() const { return false; }
  /// Asked of a call's outermost handler just before each message is queued. False: it has finished the call instead.
  virtual bool MaySend(GrpcServerCall&) { return true; }
  /// Whether the caller's changed rights still cover the keys of the call. A handler that does not say has its call
  /// ended whenever the caller loses a grant.
  virtual std::optional<Status> CheckGrants(const Rights&) const { return std::nullopt; }
};

/// The methods that a door serves, by path: "/package.Service/Method".
class GrpcMethods {
 public:
  using MakeHandler = std::function<std::unique_ptr<GrpcHandler>()>;

  void Add(std::string path, MakeHandler make) { methods_.insert_or_assign(std::move(path), std::move(make)); }
  /// nullptr if there is none.
  const MakeHandler* Find(std::string_view path) const {
    const auto found = methods_.find(path);
    return found == methods_.end() ? nullptr : &found->second;
  }
  /// "package.Service", by name.
  std::set<std::string> Services() const {
    std::set<std::string> services;
    for (const auto& [path, make] : methods_) services.insert(path.substr(1, path.rfind('/') - 1));
    return services;
  }
  /// Every registered path, sorted.
  std::set<std::string> Paths() const {
    std::set<std::string> paths;
    for (const auto& [path, make] : methods_) paths.insert(path);
    return paths;
  }

 private:
  std::map<std::string, MakeHandler, std::less<>> methods_;
};

}  // namespace orrery
