#pragma once

#include <google/protobuf/message.h>

#include <memory>
#include <optional>
#include <string>

#include "api/pd/pd_reports.h"
#include "client/caller.h"
#include "tests/cluster/cluster_fixture.h"
#include "tests/cluster/methods/answer_loser.h"
#include "tests/cluster/methods/store_state.h"

namespace orrery {

/// A request, and how to read its answer.
struct SampleRequest {
  Bytes bytes = {};
  /// The type of the response, if it is in protobuf and can hold a failure.
  const google::protobuf::Descriptor* response = nullptr;
};

/// The failure that a successful answer to `request` holds in its response; Ok if it holds none.
Status FailureIn(const SampleRequest& request, const Bytes& answer);

/// A small, idle cluster, and one more process that calls it through a real Caller and an AnswerLoser. The functions
/// run the world, so they are called between its events.
class MethodScene {
 public:
  enum class Stage : uint8_t {
    kServing,        ///< One store with a placement driver, all protocols and the newest cluster version.
    kFirstVersion,   ///< The same before the cluster version is raised.
    kUninitialised,  ///< One new store.
    kTwoVoters,      ///< Two stores that hold one region, without a placement driver.
    kOneSpare,       ///< The same, but only the first store is a member.
  };
  /// The calling process has the id of a store, because some handlers heed only stores. It serves nothing.
  static constexpr StoreLife kCaller{StoreId(9), Incarnation(9)};

  explicit MethodScene(Stage stage);
  ~MethodScene();

  /// Begins a call at whichever store leads. `effect` replaces that of the method's row.
  void Begin(RpcMethod method, const SampleRequest& request, std::optional<MethodEffect> effect = {});
  /// Waits until the AnswerLoser has lost an answer, and returns that.
  RpcReply AwaitLoss();
  /// Lets the caller know of that loss.
  void Disconnect();
  /// The result of the call that was begun.
  Result<Bytes> Finish();
  /// Makes a call that must succeed, and returns its answer.
  Bytes Ask(RpcMethod method, const SampleRequest& request = {});

  Timestamp Now();
  /// As the first store has it. Requires: it has a replica.
  const Region& RegionOf(RegionId id);
  /// Of the first store.
  Incarnation incarnation();
  ObservedState Observe();

  Cluster& cluster() { return cluster_; }
  AnswerLoser& network();

 private:
  class Process;

  Process& process();

  std::optional<Result<Bytes>> result_;
  Cluster cluster_;
  StoreId target_{1};
};

}  // namespace orrery
