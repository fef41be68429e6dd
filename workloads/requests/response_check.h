#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "workloads/requests/modelled_methods.h"
#include "workloads/requests/raw_model.h"
#include "workloads/requests/txn_model.h"

namespace orrery {

/// A store's answer to a request, in a form that is the same for all protocols.
struct StoreAnswer {
  /// Takes the rejection out of whichever field holds it, and drops the texts and statistics that no model predicts.
  static StoreAnswer Of(std::unique_ptr<google::protobuf::Message> response);

  std::unique_ptr<google::protobuf::Message> response;  ///< Never null; empty beside a rejection.
  std::optional<std::string> rejection = std::nullopt;

  std::string ToString() const;
};

/// Whether the store works through a range or a whole region in portions, and may stop after any.
bool WorksInPortions(const ModelledMethod& method, const google::protobuf::Message& request);

/// Compares the answers to one client's consecutive requests with the reference models. A request whose answer was lost
/// may take effect at any later time, so the check keeps every state that is still possible. Does not suspend.
class ResponseCheck {
 public:
  /// `raw_front`: as in RawModel.
  explicit ResponseCheck(const Bytes& raw_front) : states_{{.raw = RawModel(raw_front), .txn = {}}} {}

  /// From now on raw keys expire. `request`: while the next request to be checked was under way. `episode`: since the
  /// first one was sent.
  void SetTime(const RequestTime& request, const RequestTime& episode);
  /// An attempt at `request` has an unknown outcome. kCancelled: its possible effects cannot be enumerated.
  Status AddUnanswered(const ModelledMethod& method, const google::protobuf::Message& request);
  /// kCorruption: no possible state explains the answer; the message says what was expected. kCancelled: the state is
  /// undefined from here on, or too many are possible. An error leaves the states as they were.
  Status Check(const ModelledMethod& method, const google::protobuf::Message& request, const StoreAnswer& answer);

  /// Whether the model rejects the request.
  bool IsInvalid(const ModelledMethod& method, const google::protobuf::Message& request) const;
  /// TxnModel::IsSettled, in every possible state.
  bool IsSettled(const Bytes& key, uint64_t start) const;
  size_t possible_states() const { return states_.size(); }

 private:
  struct State {
    RawModel raw;
    TxnModel txn;

    Status Apply(const ModelledMethod& method, const ModelCall& call, std::optional<RequestTime> time);
    bool operator==(const State&) const = default;
  };
  struct Unanswered {
    const ModelledMethod* method;
    std::unique_ptr<google::protobuf::Message> request;
  };

  /// The states, and all that the unanswered requests and expiries lead to from them.
  Result<std::vector<State>> Reachable() const;

  std::vector<State> states_;
  std::vector<Unanswered> unanswered_;
  std::optional<RequestTime> request_time_;
  std::optional<RequestTime> episode_time_;
};

}  // namespace orrery
