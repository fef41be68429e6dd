#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "api/protocol/grpc/grpc_test_client.h"
#include "runtime/base/random.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"

namespace orrery {
class Stream;
struct Runtime;
}  // namespace orrery

namespace orrery {

/// A gRPC client's connection to one server, made when it is needed, with many calls under way. No function suspends.
///
/// It asserts what every client may count on: nobody calls its requests wrong, a call that ended well has one answer,
/// and a server that stops in good order has answered what it was asked.
class GrpcLine {
 public:
  /// The message that came back, or why none did: kUnavailable if certainly nothing was sent; kConflict for ABORTED;
  /// kUnknownOutcome, also for every other error of gRPC. Called on a fiber of the line, or from within the call; must
  /// not suspend.
  using Done = std::function<void(Result<Bytes>)>;

  /// Its fibers are the runtime's, which outlives it. With `forwarded_host`, the server is asked to forward
  /// the calls of Ask and AskInBatch there.
  GrpcLine(Runtime& runtime, std::string address, const std::string& forwarded_host = "");
  ~GrpcLine();

  /// Makes one answer of the messages of a stream.
  using Join = Bytes (*)(const std::vector<Bytes>&);
  /// A call with one message and one answer; with `join`, one answer or more.
  void Ask(const std::string& path, Bytes message, Deadline deadline, Done done, Join join = nullptr);
  /// A call with one message that is compressed with gzip already. The answer may be compressed, too.
  void AskGzipped(const std::string& path, const Bytes& message, Deadline deadline, Done done);
  /// As Ask, on a lasting stream whose answers come in the order of the requests.
  void AskInOrder(const std::string& path, Bytes message, Done done);
  /// One of tikvpb.Tikv/BatchCommands. `command` is a tikvpb.BatchCommandsRequest.Request, the answer a
  /// tikvpb.BatchCommandsResponse.Response. Those of one moment travel together.
  void AskInBatch(Bytes command, Done done);

 private:
  struct Call {
    Deadline deadline;
    Done done;  ///< Null: it was given up.
    Join join = nullptr;
  };
  /// A stream that lasts, and who waits for its messages.
  struct Lasting {
    int32_t call = 0;
    std::deque<Done> waiting;
  };
  using Batched = std::map<uint64_t, Done>;  ///< By request id.

  void NewClient();
  /// False: the server takes no more calls here.
  bool Prepare();
  void Run();
  Status Talk(Stream& stream);
  void Write(Stream& stream);
  void SendBatch();
  void CancelLate();
  void Collect();
  void CollectBatch();
  void CollectInOrder(const std::string& path);
  /// The connection is gone: everybody who waits is told.
  void Fail(const Status& why);

  Runtime& runtime_;
  Random random_;
  const std::string address_;
  GrpcTestClient::Headers forwarding_;
  std::unique_ptr<GrpcTestClient> client_;
  uint64_t clients_ = 0;  ///< One after the other.
  std::map<int32_t, Call> calls_;
  std::map<std::string, Lasting> lasting_;  ///< By path.
  int32_t batch_ = 0;                       ///< The stream of BatchCommands; 0: not open.
  Batched batched_;
  std::deque<std::pair<uint64_t, Bytes>> to_batch_;
  uint64_t last_id_;
  uint64_t answered_ = 0;  ///< The greatest id that was answered.
  Condition wanted_{"grpc line"};
  bool to_write_ = false;
  Task connection_;
};

}  // namespace orrery
