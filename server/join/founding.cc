#include "server/join/founding.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "api/access/access_denied.h"
#include "client/admin_client.h"
#include "client/await_serving.h"
#include "client/caller.h"
#include "client/pd_client.h"
#include "client/settings_client.h"
#include "client/upgrade_client.h"
#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/retry.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/join/founding_mark.h"

namespace orrery::joining {
namespace {

using clusterpb::AdoptRequest;
using clusterpb::AdoptResponse;

constexpr size_t kFoundersMax = 3;
constexpr Duration kEndpointPatience = seconds(3);
constexpr Duration kMarkPatience = seconds(1);
constexpr Duration kFoundingStepPatience = seconds(10);
constexpr Duration kFoundingPause = milliseconds(100);
/// Ids stay exact in programs that read JSON numbers as doubles.
constexpr uint64_t kClusterIdMax = (uint64_t{1} << 53) - 1;

Deadline Within(Runtime& runtime, Duration span, Deadline deadline) {
  return deadline.Earlier(Deadline::After(runtime.clock.Now(), span));
}

/// Asks again while the process is busy, as it is for the requests that waited through a pause. A founding needs many
/// answers of every founder, so it would hardly end if it began anew after each such refusal.
Result<AdoptResponse> SendAdopt(const ClusterLine& line, NodeId node, const AdoptRequest& request, Deadline deadline) {
  const RpcReply reply =
      Caller(line.runtime, line.rpc).CallPastBusy(node, {ClusterMethod::kAdopt, request.SerializeAsString()}, deadline);
  ORRERY_RETURN_IF_ERROR(reply.status);
  return ParseClusterMessage<AdoptResponse>(reply.payload);
}

AdoptRequest StepFor(AdoptRequest::Step step, ClusterId cluster, StoreId store) {
  AdoptRequest request;
  request.set_step(step);
  request.set_cluster(cluster.value());
  request.set_store(store.value());
  return request;
}

bool NeedsOperator(const Status& status) {
  return status.code() == StatusCode::kConflict || status.code() == StatusCode::kWrongTarget ||
         status.code() == StatusCode::kInvalidArgument;
}

/// Repeats `attempt` until it succeeds, `deadline` passes, or the operator is needed. The processes are not asked at
/// one instant, so a refusal counts only when the next attempt meets it again.
Status Persist(Runtime& runtime, Deadline deadline, FunctionRef<Status()> attempt) {
  Status last;
  return Retry(runtime, Backoff::Every(kFoundingPause), deadline, [&]() -> NextTry {
    const Status status = attempt();
    if (status.ok() || (NeedsOperator(status) && status == last)) return status;
    // An attempt that the deadline cut short says less than the one before it, whatever their codes.
    if (last.ok() || !deadline.PassedAt(runtime.clock.Now())) last = status;
    return NextTry::Later(last);
  });
}

/// What answers at one endpoint.
struct EndpointState {
  std::string endpoint;
  Greeting greeting;
  AdoptResponse answer = {};

  bool is_blank() const { return greeting.is_blank(); }
  bool is_adopted() const { return !answer.founders().empty(); }
};

/// Asks every endpoint what it is.
class EndpointSurvey {
 public:
  EndpointSurvey(Runtime& runtime, Dialer& dialer, Deadline deadline)
      : runtime_(runtime), dialer_(dialer), deadline_(deadline) {}

  Status Run(const std::vector<std::string>& endpoints) {
    const auto greetings = GreetAll(runtime_, dialer_, endpoints, Soon(), kEndpointPatience);
    for (const auto& [endpoint, greeting] : greetings) {
      if (!greeting.ok()) return Unreachable(endpoint, greeting.status());
      states_.push_back({.endpoint = endpoint, .greeting = *greeting});
    }
    ORRERY_ASSIGN_OR_RETURN(cluster_, CommonCluster(greetings));
    // Stores last: if one holds no data, then it held none when the others were found blank.
    for (const bool blank : {true, false}) {
      for (EndpointState& state : states_) {
        if (state.is_blank() == blank) ORRERY_RETURN_IF_ERROR(Ask(state));
      }
    }
    return Status::Ok();
  }

  /// Invalid if all are blank.
  ClusterId cluster() const { return cluster_; }
  const std::vector<EndpointState>& states() const { return states_; }
  /// Null if no endpoint advertises it.
  const EndpointState* Advertising(const std::string& address) const {
    const auto found =
        std::ranges::find_if(states_, [&](const auto& each) { return each.answer.address() == address; });
    return found == states_.end() ? nullptr : &*found;
  }
  std::vector<StoreId> Stores() const {
    std::vector<StoreId> stores;
    for (const EndpointState& state : states_) {
      if (!state.is_blank()) stores.push_back(state.greeting.store());
    }
    return stores;
  }

 private:
  Deadline Soon() const { return Within(runtime_, kEndpointPatience, deadline_); }

  static Status Unreachable(const std::string& endpoint, const Status& why) {
    if (why.code() == StatusCode::kWrongTarget) {
      return {why.code(),
              fmt::format("{} refuses the connection ({}): {}", endpoint, why.message(), kCertificateRemedy)};
    }
    return {StatusCode::kUnavailable,
            fmt::format("{} does not answer ({}), and every endpoint must: start `orrery store --join` there, or "
                        "correct --endpoints",
                        endpoint, why.message())};
  }

  Status Ask(EndpointState& state) {
    ORRERY_ASSIGN_OR_RETURN(const ClusterLine line, dialer_.LineTo(state.greeting.cluster));
    line.runtime.addresses.Set(state.greeting.node, state.endpoint);
    Result<AdoptResponse> answer = SendAdopt(line, state.greeting.node, AdoptRequest(), Soon());
    if (answer.code() == StatusCode::kVersionMismatch) return AskEarlierRelease(line, state);
    if (IsAccessDenied(answer.status())) return answer.status();
    if (!answer.ok()) return Unreachable(state.endpoint, answer.status());
    if (const EndpointState* other = Advertising(answer->address())) {
      return {StatusCode::kInvalidArgument,
              fmt::format("{} and {} both advertise {}: name each store once, and give each its own --advertise",
                          other->endpoint, state.endpoint, answer->address())};
    }
    state.answer = *std::move(answer);
    return Status::Ok();
  }

  Status AskEarlierRelease(const ClusterLine& line, EndpointState& state) {
    const Result<Bytes> answer =
        Caller(line.runtime, line.rpc).CallPastBusy(state.greeting.node, {KvMethod::kIdentify}, Soon()).ToResult();
    if (!answer.ok()) return Unreachable(state.endpoint, answer.status());
    ORRERY_ASSIGN_OR_RETURN(const IdentifyResponse identity, Decode<IdentifyResponse>(*answer));
    state.answer.set_address(identity.address);
    state.answer.set_initialised(identity.initialised);
    return Status::Ok();
  }

  Runtime& runtime_;
  Dialer& dialer_;
  const Deadline deadline_;
  ClusterId cluster_;
  std::vector<EndpointState> states_;
};

/// One `ctl init --endpoints`. Each attempt begins with a survey, and takes the next step that it shows to be due.
class Founding {
 public:
  Founding(Runtime& runtime, Dialer& dialer, bool finalizes, Deadline deadline)
      : runtime_(runtime), dialer_(dialer), finalizes_(finalizes), deadline_(deadline) {}

  Status Attempt(const std::vector<std::string>& endpoints) {
    EndpointSurvey survey(runtime_, dialer_, deadline_);
    ORRERY_RETURN_IF_ERROR(survey.Run(endpoints));
    const std::vector<EndpointState>& states = survey.states();
    if (!survey.cluster().valid()) return Adopt(survey, DrawCluster(), ChooseFounders(survey));
    result_.cluster = survey.cluster();
    const auto adopted = std::ranges::find_if(states, &EndpointState::is_adopted);
    const std::vector<StoreAddress> founders =
        adopted == states.end() ? std::vector<StoreAddress>() : FoundersOf(adopted->answer.founders());
    result_.endpoints = states.size();
    const bool all_adopted = !founders.empty() && std::ranges::all_of(founders, [&](const StoreAddress& founder) {
      const EndpointState* state = survey.Advertising(founder.address);
      return state != nullptr && state->is_adopted();
    });
    const bool holds_data = std::ranges::any_of(states, [](const auto& each) { return each.answer.initialised(); });
    if (!holds_data) ORRERY_RETURN_IF_ERROR(CheckNobodyHasJoined(survey));
    if (!holds_data && !all_adopted) {
      if (!has_adopted_) ORRERY_PROBE(runtime_.probes, "server.join.founding_continued");
      return Adopt(survey, survey.cluster(), founders);
    }
    if (std::ranges::none_of(states, [](const auto& each) { return each.answer.unfinished(); })) {
      result_.existed = !has_adopted_;
      if (result_.existed) ORRERY_PROBE(runtime_.probes, "server.join.cluster_existed");
      return Status::Ok();
    }
    return Complete(survey, all_adopted ? founders : std::vector<StoreAddress>());
  }

  const FoundedCluster& result() const { return result_; }

 private:
  ClusterId DrawCluster() {
    Random random = runtime_.random.Split("cluster id").Split(static_cast<uint64_t>(runtime_.clock.Now().nanos()));
    return ClusterId(1 + random.Below(kClusterIdMax));
  }

  /// Sorted, so that commands which name them in different orders meet at the same first one.
  static std::vector<StoreAddress> ChooseFounders(const EndpointSurvey& survey) {
    std::vector<StoreAddress> founders;
    for (const EndpointState& state : survey.states()) {
      if (founders.size() < kFoundersMax) founders.push_back({.store = {}, .address = state.answer.address()});
    }
    std::ranges::sort(founders, {}, &StoreAddress::address);
    for (size_t i = 0; i < founders.size(); ++i) founders[i].store = StoreId(i + 1);
    return founders;
  }

  static Status CheckNobodyHasJoined(const EndpointSurvey& survey) {
    for (const EndpointState& state : survey.states()) {
      if (state.is_blank() || state.is_adopted()) continue;
      return {
          StatusCode::kConflict,
          fmt::format("{} is store {} of cluster {} already, so nothing is founded: if it was started from a cluster "
                      "file, run `ctl init` with that file, and otherwise bring back the other stores' directories",
                      state.endpoint, state.greeting.store().value(), survey.cluster().value())};
    }
    return Status::Ok();
  }

  /// Founders are adopted and initialised in the order of their ids. So if a blank one precedes an adopted one, its
  /// directory is missing, and may hold a cluster that has served.
  Status CheckMayAdopt(const EndpointSurvey& survey, const std::vector<StoreAddress>& founders) {
    const EndpointState* first_blank = nullptr;
    for (const StoreAddress& founder : founders) {
      const EndpointState* state = survey.Advertising(founder.address);
      if (state == nullptr) {
        return {StatusCode::kConflict,
                fmt::format("an earlier `ctl init` chose {} as a founder: repeat it with that store among --endpoints",
                            founder.address)};
      }
      if (state->is_blank() && first_blank == nullptr) first_blank = state;
      if (state->is_blank() || first_blank == nullptr) continue;
      ORRERY_PROBE(runtime_.probes, "server.join.founder_missing");
      return {StatusCode::kConflict,
              fmt::format("{} became a founder of cluster {}, but its data directory is empty now: mount its disk, or "
                          "empty the directories of all stores to begin anew",
                          first_blank->endpoint, survey.cluster().value())};
    }
    return Status::Ok();
  }

  Status CheckAdvertised(const EndpointState& state) {
    const std::string& address = state.answer.address();
    if (address == state.endpoint) return Status::Ok();
    const Result<Greeting> there = dialer_.Greet(address, Within(runtime_, kEndpointPatience, deadline_));
    if (there.ok() && there->is_blank() && there->node == state.greeting.node) return Status::Ok();
    return {StatusCode::kUnavailable,
            fmt::format("{} advertises {}, which does not lead to it from here ({}): correct its --advertise",
                        state.endpoint, address, there.ok() ? "another process answers" : there.status().message())};
  }

  /// Never returns Ok: the next attempt finds the founders running as stores.
  Status Adopt(const EndpointSurvey& survey, ClusterId cluster, const std::vector<StoreAddress>& founders) {
    ORRERY_RETURN_IF_ERROR(CheckMayAdopt(survey, founders));
    ORRERY_ASSIGN_OR_RETURN(const ClusterLine line, dialer_.LineTo(ClusterId()));
    for (const StoreAddress& founder : founders) {
      const EndpointState& state = *survey.Advertising(founder.address);
      if (state.is_blank()) ORRERY_RETURN_IF_ERROR(CheckAdvertised(state));
    }
    for (const StoreAddress& founder : founders) {
      const EndpointState& state = *survey.Advertising(founder.address);
      if (!state.is_blank()) continue;
      // Legal: the command may be paused anywhere.
      if (runtime_.probes.Buggify("server.join.adopt_late", 0.3)) runtime_.scheduler.SleepFor(seconds(1));
      AdoptRequest request = StepFor(AdoptRequest::BEGIN, cluster, founder.store);
      request.set_process(state.answer.process());
      AddFounders(founders, *request.mutable_founders());
      const Status adopted =
          SendAdopt(line, state.greeting.node, request, Within(runtime_, kFoundingStepPatience, deadline_)).status();
      if (IsAccessDenied(adopted)) return adopted;
      if (!adopted.ok()) {
        return {adopted.code() == StatusCode::kConflict ? StatusCode::kConflict : StatusCode::kUnavailable,
                fmt::format("{} was not adopted ({})", state.endpoint, adopted.message())};
      }
      has_adopted_ = true;
    }
    return {StatusCode::kUnavailable, "the founders are starting"};
  }

  /// `founders` is empty unless each of them still has the directory with which it was adopted.
  Status Complete(const EndpointSurvey& survey, const std::vector<StoreAddress>& founders) {
    ORRERY_ASSIGN_OR_RETURN(const ClusterLine line, dialer_.LineTo(survey.cluster()));
    const Deadline soon = Within(runtime_, kFoundingStepPatience, deadline_);
    KvClient kv(line.runtime, line.rpc, {.stores = survey.Stores()});
    AdminClient admin(line.runtime, line.rpc, kv);
    std::vector<Member> members;
    for (const StoreAddress& founder : founders)
      members.push_back({.store = founder.store, .address = founder.address});
    if (!members.empty()) {
      // kAlreadyExists: the others have begun, and have made this founder a member by now.
      const Status initialised = admin.Initialise(survey.cluster(), members, soon);
      if (!initialised.ok() && initialised.code() != StatusCode::kAlreadyExists) return initialised;
    }
    PdClient pd(line.runtime, line.rpc, survey.Stores());
    pd.set_eager(true);
    const Status finished = FinishFounding(
        line, admin, &pd, {.cluster = survey.cluster(), .stores = survey.Stores(), .finalizes = finalizes_}, soon);
    if (finished.ok() || finished.code() == StatusCode::kVersionMismatch) {
      result_.not_finalized = finished;
      return Status::Ok();
    }
    if (IsAccessDenied(finished)) return finished;
    return {StatusCode::kUnavailable,
            fmt::format("the cluster is founded but not finalized ({}): repeat this command", finished.message())};
  }

  Runtime& runtime_;
  Dialer& dialer_;
  const bool finalizes_;
  const Deadline deadline_;
  bool has_adopted_ = false;
  FoundedCluster result_;
};

}  // namespace

Status BeginFounding(const ClusterLine& line, ClusterId cluster, const std::vector<StoreId>& founders,
                     Deadline deadline) {
  for (const StoreId store : founders) {
    const auto begin = [&] {
      const Status begun =
          SendAdopt(line, NodeIdOf(store), StepFor(AdoptRequest::BEGIN, cluster, store), deadline).status();
      return begun.code() == StatusCode::kVersionMismatch ? Status::Ok() : begun;
    };
    ORRERY_RETURN_IF_ERROR(Persist(line.runtime, deadline, begin).Wrap("store " + ToString(store)));
  }
  return Status::Ok();
}

bool IsFoundingUnfinished(const ClusterLine& line, const std::vector<StoreId>& stores, Deadline deadline) {
  return std::ranges::any_of(stores, [&](StoreId store) {
    const Deadline soon = Within(line.runtime, kMarkPatience, deadline);
    return SendAdopt(line, NodeIdOf(store), AdoptRequest(), soon).value_or(AdoptResponse()).unfinished();
  });
}

Status FinishFounding(const ClusterLine& line, AdminClient& admin, PdClient* pd, const Completion& completion,
                      Deadline deadline) {
  Status finalized;
  if (completion.finalizes) {
    finalized = UpgradeClient(line.runtime, admin, pd).Finalize(deadline);
    if (!finalized.ok() && finalized.code() != StatusCode::kVersionMismatch) return finalized;
    // Upgraded clusters keep the borders of their raw regions, on which old clients may rely; a new one need not.
    if (finalized.ok() && pd != nullptr) {
      ORRERY_RETURN_IF_ERROR(ChangeSettings(*pd, {{"adapt_raw", "true"}}, deadline).status());
    }
  }
  for (const StoreId store : completion.stores) {
    const AdoptRequest request = StepFor(AdoptRequest::FINISH, completion.cluster, store);
    const Status ended = SendAdopt(line, NodeIdOf(store), request, deadline).status();
    if (ended.code() != StatusCode::kVersionMismatch) ORRERY_RETURN_IF_ERROR(ended.Wrap("store " + ToString(store)));
  }
  ORRERY_PROBE(line.runtime.probes, "server.join.founding_finished");
  return finalized;
}

Result<FoundedCluster> FoundCluster(Runtime& runtime, Dialer& dialer, const std::vector<std::string>& endpoints,
                                    bool finalizes, Deadline deadline) {
  ORRERY_ASSERT(!endpoints.empty());
  Founding founding(runtime, dialer, finalizes, deadline);
  ORRERY_RETURN_IF_ERROR(Persist(runtime, deadline, [&] { return founding.Attempt(endpoints); }));
  return founding.result();
}

Status AwaitEndpoints(Runtime& runtime, Dialer& dialer, ClusterId cluster, const std::vector<std::string>& endpoints,
                      Deadline deadline) {
  std::vector<StoreId> stores;
  const auto have_joined = [&]() -> Status {
    EndpointSurvey survey(runtime, dialer, deadline);
    ORRERY_RETURN_IF_ERROR(survey.Run(endpoints));
    const auto blank = std::ranges::find_if(survey.states(), &EndpointState::is_blank);
    if (blank != survey.states().end()) {
      return {StatusCode::kUnavailable, fmt::format("{} has not joined: {}", blank->endpoint, blank->answer.problem())};
    }
    stores = survey.Stores();
    return Status::Ok();
  };
  ORRERY_RETURN_IF_ERROR(Persist(runtime, deadline, have_joined));
  ORRERY_ASSIGN_OR_RETURN(const ClusterLine line, dialer.LineTo(cluster));
  return AwaitServing(line.runtime, line.rpc, {.stores = stores}, stores, deadline);
}

}  // namespace orrery::joining
