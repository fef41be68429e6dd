#pragma once

#include <memory>
#include <vector>

#include "api/protocol/grpc/grpc_methods.h"
#include "api/protocol/grpc/grpc_session.h"
#include "runtime/base/request_stats.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"
#include "runtime/fiber/task_group.h"

namespace orrery {

class Stream;
struct Runtime;

struct GrpcConnectionOptions {
  GrpcLimits limits;
  /// For the first bytes, and for taking in what is sent. Then the connection ends.
  Duration patience = seconds(30);
  /// A client that has no call under way and says nothing for so long has gone.
  Duration idle_max = hours(1);
  /// With more than this queued, a client must take something within `patience`, or the connection ends: HTTP/2's
  /// windows are the client's to choose.
  size_t unsent_bytes_max = size_t{128} << 20;
  /// What all connections of a door may hold of messages, in both directions. Beyond, whoever adds to it ends if it
  /// holds more than others.
  size_t held_bytes_max = size_t{1} << 30;
  /// Gets the time from each request to the next message of its call. May be null; outlives the connection.
  RequestStats* requests = nullptr;
};

/// What the connections of one door cost together.
struct GrpcLoad {
  explicit GrpcLoad(Domain& domain);

  size_t connections = 0;
  size_t held_bytes = 0;
  /// For GrpcServerCall::SendLarge. They outlive their connections, for killing one would block until it is done.
  TaskGroup encoders;
  uint64_t large_messages = 0;  ///< Names their fibers.
};

/// One client: a fiber reads and dispatches, another one writes. What is answered at one moment travels together.
class GrpcConnection final : private GrpcSession::Acceptor {
 public:
  /// All of them outlive it.
  GrpcConnection(Runtime& runtime, const GrpcMethods& methods, const GrpcConnectionOptions& options, GrpcLoad& load,
                 Stream& stream);
  ~GrpcConnection();

  /// Until either side ends it. `received`: what somebody has read already. Suspends.
  void Serve(ByteView received);

  /// Asks the client to go elsewhere with its next call.
  void AnnounceShutdown();
  /// Takes no further calls, and ends when those under way have.
  void Shutdown();
  /// Ends the calls that ask for nothing, and have not since `quiet_since`: streams that clients keep for later.
  void EndQuietCalls(Instant quiet_since);
  /// Nobody works for it, and it may wait for nothing but its own next request.
  bool idle() const;
  /// When it last said something.
  Instant heard() const { return heard_; }

 private:
  class Call;

  std::shared_ptr<GrpcReceiver> OnCall(GrpcCall& call) override;
  bool HasRoom(size_t bytes) override;
  void Feed(ByteView bytes);
  void WantWrite();
  void Charge();
  bool WouldHoldTooMuch(size_t more) const;
  void AskBeforeWrite(std::shared_ptr<Call> call);
  void Write();
  Status Collect(Bytes& out);

  Runtime& runtime_;
  const GrpcMethods& methods_;
  const GrpcConnectionOptions& options_;
  GrpcLoad& load_;
  size_t charged_bytes_ = 0;  ///< To `load_`.
  Stream& stream_;
  GrpcSession session_;
  std::vector<std::shared_ptr<Call>> asking_;
  std::vector<std::shared_ptr<Call>> sending_;  ///< They want to know when their messages have gone.
  Instant heard_;
  bool told_unknown_ = false;  ///< The log has heard that this client asks for what is not there.
  bool wants_write_ = false;
  bool ending_ = false;  ///< Once what is left to say is written.
  Condition writing_{"grpc: something to send"};
  Task writer_;
};

}  // namespace orrery
