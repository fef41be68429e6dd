#include "workloads/requests/response_check.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/util/message_differencer.h>

#include <algorithm>

#include "workloads/requests/message_fields.h"

namespace orrery {
namespace {

using google::protobuf::Message;

constexpr size_t kPossibleStatesMax = 64;

template <class Value>
void AddIfNew(Value value, std::vector<Value>& values) {
  if (std::ranges::find(values, value) == values.end()) values.push_back(std::move(value));
}

bool LetsStoreChooseCommit(StoreMethod method, const Message& request) {
  if (method != StoreMethod::kKvPrewrite) return false;
  const auto& prewrite = dynamic_cast<const kvrpcpb::PrewriteRequest&>(request);
  return prewrite.use_async_commit() || prewrite.try_one_pc();
}

}  // namespace

bool WorksInPortions(const ModelledMethod& method, const Message& request) {
  if (method.method == StoreMethod::kKvResolveLock || method.method == StoreMethod::kKvPessimisticRollback) {
    return request.GetReflection()->FieldSize(request, method.request->FindFieldByName("keys")) == 0;
  }
  return method.writes && method.request->FindFieldByName("end_key") != nullptr;
}

StoreAnswer StoreAnswer::Of(std::unique_ptr<Message> response) {
  StoreAnswer answer{.response = std::move(response)};
  ForEachMutableMessage(*answer.response, [&answer](Message& message) {
    if (auto* error = dynamic_cast<kvrpcpb::KeyError*>(&message)) {
      if (!error->abort().empty()) answer.rejection = error->abort();
      if (!error->retryable().empty()) error->set_retryable(kAnyRetryableText);
    } else if (auto* write = dynamic_cast<kvrpcpb::MvccWrite*>(&message)) {
      write->clear_last_change_ts();
      write->clear_versions_to_last_change();
    }
  });
  const Message& whole = *answer.response;
  const google::protobuf::FieldDescriptor* text = whole.GetDescriptor()->FindFieldByName("error");
  if (text != nullptr && text->message_type() == nullptr && whole.GetReflection()->HasField(whole, text)) {
    answer.rejection = whole.GetReflection()->GetString(whole, text);
  }
  // gRPC puts some rejections there, because TiKV's clients overlook the other fields.
  const errorpb::Error* error = RegionErrorIn(whole);
  if (error != nullptr && error->has_raft_entry_too_large()) answer.rejection = error->message();
  if (answer.rejection) answer.response->Clear();
  return answer;
}

std::string StoreAnswer::ToString() const {
  return rejection ? "the rejection \"" + *rejection + "\"" : "{" + response->ShortDebugString() + "}";
}

Status ResponseCheck::State::Apply(const ModelledMethod& method, const ModelCall& call,
                                   std::optional<RequestTime> time) {
  return method.mode == KeyMode::kRaw ? raw.Apply(method.method, call, time) : txn.Apply(method.method, call);
}

void ResponseCheck::SetTime(const RequestTime& request, const RequestTime& episode) {
  request_time_ = request;
  episode_time_ = episode;
  for (State& state : states_) state.raw.RemoveExpired(request);
}

Status ResponseCheck::AddUnanswered(const ModelledMethod& method, const Message& request) {
  if (!method.writes) return Status::Ok();
  if (WorksInPortions(method, request) || LetsStoreChooseCommit(method.method, request)) {
    return ModelUndefined("an attempt without an answer has too many possible effects");
  }
  unanswered_.push_back({.method = &method, .request = NewMessage(method.request)});
  unanswered_.back().request->CopyFrom(request);
  return Status::Ok();
}

Result<std::vector<ResponseCheck::State>> ResponseCheck::Reachable() const {
  std::vector<State> reachable = states_;
  for (size_t i = 0; i < reachable.size(); ++i) {
    if (reachable.size() > kPossibleStatesMax) return ModelUndefined("too many states are possible");
    if (request_time_) {
      for (RawModel& raw : reachable[i].raw.AfterOneExpiry(*request_time_)) {
        AddIfNew(State{.raw = std::move(raw), .txn = reachable[i].txn}, reachable);
      }
    }
    for (const auto& [method, request] : unanswered_) {
      State next = reachable[i];
      const std::unique_ptr<Message> unseen = NewMessage(method->response);
      const std::unique_ptr<Message> expected = NewMessage(method->response);
      const Status applied =
          next.Apply(*method, {.request = *request, .seen = *unseen, .expected = *expected}, episode_time_);
      if (applied.code() == StatusCode::kCancelled) return applied;
      if (applied.ok()) AddIfNew(std::move(next), reachable);
    }
  }
  return reachable;
}

Status ResponseCheck::Check(const ModelledMethod& method, const Message& request, const StoreAnswer& answer) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<State> reachable, Reachable());
  std::vector<State> explaining;
  std::vector<std::string> alternatives;
  for (const State& state : reachable) {
    State next = state;
    StoreAnswer expected{.response = NewMessage(method.response)};
    const Status applied = next.Apply(
        method, {.request = request, .seen = *answer.response, .expected = *expected.response}, request_time_);
    if (applied.code() == StatusCode::kCancelled) return applied;
    if (!applied.ok()) expected.rejection = applied.message();
    const bool matches = expected.rejection
                             ? answer.rejection && answer.rejection->find(*expected.rejection) != std::string::npos
                             : !answer.rejection && google::protobuf::util::MessageDifferencer::Equals(
                                                        *expected.response, *answer.response);
    if (!matches) {
      AddIfNew(expected.ToString(), alternatives);
    } else if (applied.ok()) {
      AddIfNew(std::move(next), explaining);
    } else {
      AddIfNew(state, explaining);
    }
  }
  if (!explaining.empty()) {
    states_ = std::move(explaining);
    return Status::Ok();
  }
  std::string words;
  for (const std::string& alternative : alternatives) words += (words.empty() ? "expected " : " or ") + alternative;
  return {StatusCode::kCorruption, words};
}

bool ResponseCheck::IsInvalid(const ModelledMethod& method, const Message& request) const {
  State state = states_.front();
  const std::unique_ptr<Message> unseen = NewMessage(method.response);
  const std::unique_ptr<Message> expected = NewMessage(method.response);
  return state.Apply(method, {.request = request, .seen = *unseen, .expected = *expected}, request_time_).code() ==
         StatusCode::kInvalidArgument;
}

bool ResponseCheck::IsSettled(const Bytes& key, uint64_t start) const {
  return std::ranges::all_of(states_, [&](const State& state) { return state.txn.IsSettled(key, start); });
}

}  // namespace orrery
