#include "server/join/find_place.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "api/access/access_denied.h"
#include "api/access/access_policy.h"
#include "api/kv_api.h"
#include "api/protocol/http/health_pages.h"
#include "api/protocol/http/http_door.h"
#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/offload.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/runtime.h"
#include "server/join/founding_mark.h"
#include "server/join/id_choice.h"
#include "server/store/addresses/address_check.h"
#include "storage/store_directory.h"

namespace orrery::joining {
namespace {

constexpr Duration kGreetingPatience = seconds(3);
/// A store that has its identity greets only to learn of moves, which must not delay its start.
constexpr Duration kRestartGreetingPatience = milliseconds(500);
constexpr Duration kSearchPause = milliseconds(500);

class PlaceSearch {
 public:
  PlaceSearch(Runtime& runtime, Dialer& dialer, const JoinOptions& options)
      : runtime_(runtime),
        dialer_(dialer),
        options_(options),
        process_(runtime.random.Split("blank process").NextU64()),
        incarnation_(runtime.random.Split("joined incarnation").NextU64() | 1) {}

  Result<Place> Run(RpcTransport& transport) {
    Result<std::optional<Place>> stored = std::optional<Place>();
    runtime_.offload.Run(Lane::kBackground, [&] { stored = ReadPlace(runtime_.disk, options_.store.engine); });
    ORRERY_RETURN_IF_ERROR(stored.status());
    std::unique_ptr<HttpDoor> status;
    if (!options_.status_address.empty()) {
      auto opened = HttpDoor::Open(runtime_, options_.status_address, std::bind_front(&PlaceSearch::AnswerProbe, this));
      ORRERY_RETURN_IF_ERROR(opened.status().Wrap("status_address"));
      status = *std::move(opened);
    }
    ORRERY_ASSIGN_OR_RETURN(Place place, *stored ? Resume(**stored) : Join(transport));
    place.SetAddress(place.store, options_.address);
    if (!place.known.drivers.empty()) return place;
    // Each of them knows who holds the placement driver.
    for (const StoreAddress& each : place.known.stores) place.known.drivers.push_back(each.store);
    return place;
  }

 private:
  Deadline In(Duration span) const { return Deadline::After(runtime_.clock.Now(), span); }

  HttpResponse AnswerProbe(const HttpRequest& request) const {
    return RefuseUnlessRead(request).value_or(HealthResponse(request.path == "/health" ? "" : problem_));
  }

  /// Repeats `attempt` for as long as it returns kUnavailable.
  Result<Place> Await(FunctionRef<Result<Place>()> attempt) {
    while (true) {
      Result<Place> place = attempt();
      if (place.code() != StatusCode::kUnavailable) return place;
      if (std::exchange(problem_, place.status().message()) != place.status().message()) {
        ORRERY_LOG(runtime_.log, LogLevel::kWarn, "join", "{}", problem_);
      }
      runtime_.scheduler.SleepFor(kSearchPause);
    }
  }

  // ---- A blank directory. ----

  Result<Place> Join(RpcTransport& transport) {
    RpcServer server(transport, {.authorize = [this](const RpcContext& context, ByteView) { return Admit(context); }});
    server.Register(ClusterMethod::kAdopt, MethodName(ClusterMethod::kAdopt),
                    [this](const RpcContext&, ByteView request) { return RpcReply(AnswerAdopt(request)); });
    const Task search = runtime_.domain.Spawn("search cluster", [this] {
      const Result<Place> place = Await([this] {
        Result<Place> answer = AskForPlace();
        has_looked_ = true;
        return answer;
      });
      Settle(place, {});
    });
    settled_.Await([this] { return outcome_.has_value(); });
    server.Stop();
    static_cast<void>(server.Drain(In(kGreetingGrace)));  // If the answer is lost, `ctl init` looks again.
    return *outcome_;
  }

  Status Admit(const RpcContext& context) const {
    const bool is_root = context.caller ? context.caller->user == kRootUser : !options_.needs_root;
    return is_root ? Status::Ok() : AccessDenied("only the user root founds a cluster: use its certificate");
  }

  Result<Bytes> AnswerAdopt(ByteView bytes) {
    ORRERY_ASSIGN_OR_RETURN(const auto request, ParseClusterMessage<clusterpb::AdoptRequest>(bytes));
    if (request.step() != clusterpb::AdoptRequest::ASK) ORRERY_RETURN_IF_ERROR(BeAdopted(request));
    clusterpb::AdoptResponse response;
    response.set_address(options_.address);
    response.set_process(process_);
    response.set_problem(problem_);
    return response.SerializeAsString();
  }

  Status BeAdopted(const clusterpb::AdoptRequest& request) {
    // A request that was meant for an earlier process knows nothing of the disk that this one has found.
    if (request.process() != process_) return {StatusCode::kWrongTarget, "the process has restarted"};
    Place place{.cluster = ClusterId(request.cluster()), .store = StoreId(request.store()), .known = {}};
    place.known.stores = FoundersOf(request.founders());
    const auto is_store = [](const StoreAddress& each) {
      return each.store.valid() && !IsClientNode(NodeIdOf(each.store));
    };
    const bool names_self =
        std::ranges::count(place.known.stores, StoreAddress{.store = place.store, .address = options_.address}) == 1;
    if (request.step() != clusterpb::AdoptRequest::BEGIN || !place.cluster.valid() || request.cluster() > INT64_MAX ||
        !names_self || !std::ranges::all_of(place.known.stores, is_store)) {
      return {StatusCode::kInvalidArgument, "the request does not make this process a founder of a cluster"};
    }
    if (!has_looked_ && !seen_.valid())
      return {StatusCode::kUnavailable, "it is still looking for a cluster at --join"};
    if (seen_.valid() && seen_ != place.cluster) {
      ORRERY_PROBE(runtime_.probes, "server.join.adoption_refused");
      return {StatusCode::kConflict,
              fmt::format("it has found cluster {} at its --join, so it founds no other: its log says why it has not "
                          "joined; if that cluster is gone for good, restart this store",
                          seen_.value())};
    }
    Settle(place, place.known.stores);
    ORRERY_RETURN_IF_ERROR(outcome_->status());
    if ((*outcome_)->cluster == place.cluster && (*outcome_)->store == place.store) return Status::Ok();
    ORRERY_PROBE(runtime_.probes, "server.join.adopted_by_another");
    return {StatusCode::kConflict, "it has become a store of cluster " + ToString((*outcome_)->cluster) + " meanwhile"};
  }

  /// The first call decides.
  void Settle(const Result<Place>& place, const std::vector<StoreAddress>& founders) {
    const MutexLock lock(settling_);
    if (outcome_) return;
    Status status = place.status();
    if (status.ok()) {
      runtime_.offload.Run(Lane::kBackground,
                           [&] { status = SettleBlank(runtime_.disk, *place, founders, incarnation_); });
    }
    if (status.ok()) {
      if (!founders.empty()) ORRERY_PROBE(runtime_.probes, "server.join.adopted");
      ORRERY_LOG(runtime_.log, LogLevel::kInfo, "join", "{} cluster {} as store {}",
                 founders.empty() ? "joining" : "founding", place->cluster.value(), place->store.value());
    }
    outcome_ = status.ok() ? place : Result<Place>(status);
    settled_.NotifyAll();
  }

  /// Otherwise the cluster would get a store that nobody can reach, or this process would take another one's id.
  Status CheckOwnAddress() {
    const Result<Greeting> there = dialer_.Greet(options_.address, In(kGreetingPatience));
    if (there.ok() && there->is_blank() && there->node == runtime_.network.self().node) return Status::Ok();
    return {
        StatusCode::kUnavailable,
        fmt::format("--advertise {} does not lead to this process ({}): give the name or address by which the other "
                    "stores reach this machine",
                    options_.address, there.ok() ? "another one answers there" : there.status().message())};
  }

  /// An address may lead to this process only on its own machine. `greeted` are the stores that are known to run.
  Status CheckOthersConnect(const ClusterLine& line, const std::vector<StoreAddress>& greeted) {
    constexpr size_t kCheckersAtOnce = 3;
    std::vector<StoreId> first;
    std::vector<StoreId> more;
    for (const auto& [node, address] : line.runtime.addresses.all()) {
      const StoreId store(node.value());
      const bool is_first =
          first.size() < kCheckersAtOnce && std::ranges::count(greeted, store, &StoreAddress::store) > 0;
      if (is_first) first.push_back(store);
      if (!is_first && more.size() < kCheckersAtOnce && address != options_.address) more.push_back(store);
    }
    clusterpb::CheckAddressRequest request;
    request.set_address(options_.address);
    request.set_node(runtime_.network.self().node.value());
    request.set_blank(true);
    request.set_host(options_.host);
    const AddressTally tally = AskCheckers(line, request, first, more).own;
    if (!tally.is_failure()) return Status::Ok();
    ORRERY_PROBE(runtime_.probes, "server.join.address_refused");
    return {StatusCode::kUnavailable,
            fmt::format("other stores cannot connect to --advertise {} ({}): give the name or address by which they "
                        "reach this machine, or open the port",
                        options_.address, tally.problem)};
  }

  Result<Place> AskForPlace() {
    if (!options_.insisted.valid()) ORRERY_RETURN_IF_ERROR(CheckOwnAddress());
    const auto greetings = GreetAll(runtime_, dialer_, options_.join, In(kGreetingPatience), kGreetingGrace);
    const Result<ClusterId> cluster = CommonCluster(greetings);
    if (!cluster.ok()) return Status(StatusCode::kUnavailable, "--join: " + std::string(cluster.status().message()));
    if (!cluster->valid()) {
      const char* const remedy = IsAnyRefused(greetings)
                                     ? kCertificateRemedy
                                     : "run `orrery ctl init --endpoints` once if the cluster is new, and otherwise "
                                       "check --join and that the data directory is mounted";
      return Status(StatusCode::kUnavailable,
                    fmt::format("the data directory is empty, and --join leads to no founded cluster ({}): {}",
                                DescribeAbsentees(greetings).substr(2), remedy));
    }
    seen_ = *cluster;
    const std::vector<StoreAddress> stores = StoresAmong(greetings, *cluster);
    ORRERY_ASSIGN_OR_RETURN(const ClusterLine line, dialer_.LineTo(*cluster));
    IdChoice choice(line, *cluster, stores, options_.address);
    ORRERY_RETURN_IF_ERROR(choice.Look());
    ORRERY_RETURN_IF_ERROR(choice.CheckSettings(options_.settings));
    if (options_.insisted.valid()) return Insist(choice);
    ORRERY_RETURN_IF_ERROR(CheckOthersConnect(line, stores));
    ORRERY_ASSIGN_OR_RETURN(const StoreId store, ChooseId(choice));
    return choice.PlaceOf(store);
  }

  Result<StoreId> ChooseId(IdChoice& choice) const {
    ORRERY_ASSIGN_OR_RETURN(const StoreId store, choice.ChooseId());
    return options_.planned_id.valid() && store != choice.OwnerOfAddress() ? options_.planned_id : store;
  }

  Result<Place> Insist(IdChoice& choice) const {
    const StoreId store = options_.insisted;
    const StoreOverview* const known = choice.Find(store);
    if (known != nullptr && known->condition() == StoreCondition::kTombstone) {
      return Status(StatusCode::kConflict,
                    fmt::format("store {} was removed for good: omit --id and --new to get a new id", store.value()));
    }
    if (const StoreId owner = choice.OwnerOfAddress(); owner.valid() && owner != store) {
      return Status(StatusCode::kConflict,
                    fmt::format("{0} is the address of store {1}: give --id {1}, or another --advertise",
                                options_.address, owner.value()));
    }
    if (known != nullptr && choice.IsRunning(store)) {
      return Status(StatusCode::kUnavailable, fmt::format("store {} still reports from {}: stop it, or correct --id",
                                                          store.value(), known->address));
    }
    ORRERY_PROBE(runtime_.probes, "server.join.id_insisted");
    return choice.PlaceOf(store);
  }

  // ---- A directory that has an identity. ----

  Result<Place> Resume(Place place) {
    if (options_.insisted.valid() && options_.insisted != place.store) {
      return Status(
          StatusCode::kWrongTarget,
          fmt::format("it belongs to store {}, not to store {}: omit --id and --new, or give another --data-dir",
                      place.store.value(), options_.insisted.value()));
    }
    // The mount may have been missing before, and the store's real directory may have served in between.
    const bool asks_again = place.IsProvisional() && !options_.insisted.valid();
    if (options_.refusal.ok() && !asks_again) {
      ORRERY_RETURN_IF_ERROR(LearnOfMoves(place));
      return place;
    }
    return Await([&]() -> Result<Place> {
      ORRERY_RETURN_IF_ERROR(LearnOfMoves(place));
      if (place.known.stores.empty()) return options_.refusal;
      ORRERY_ASSIGN_OR_RETURN(const ClusterLine line, dialer_.LineTo(place.cluster));
      IdChoice choice(line, place.cluster, place.known.stores, options_.address);
      ORRERY_RETURN_IF_ERROR(choice.Look());
      if (!options_.refusal.ok()) return BeginAnew(choice, place);
      ORRERY_PROBE(runtime_.probes, "server.join.asked_again");
      const StoreOverview* const known = choice.Find(place.store);
      if (known == nullptr || known->condition() == StoreCondition::kTombstone) return place;
      const Status may_replace = choice.CheckMayReplace(place.store);
      if (may_replace.ok() || HasRegistered(choice)) return place;
      return may_replace;
    });
  }

  /// True if the process ended after this directory had registered, and before the file CLUSTER said so.
  bool HasRegistered(IdChoice& choice) {
    std::optional<StoreIdent> ident;
    runtime_.offload.Run(Lane::kBackground, [&] { ident = ReadStoreIdent(runtime_.disk).value_or(std::nullopt); });
    if (!ident || !choice.IsRegistered({ident->store, ident->incarnation})) return false;
    ORRERY_PROBE(runtime_.probes, "server.join.had_registered");
    return true;
  }

  /// The file CLUSTER may be older than any store's address.
  Status LearnOfMoves(Place& place) {
    std::vector<std::string> others = options_.join;
    std::erase(others, options_.address);
    const auto greetings = GreetAll(runtime_, dialer_, others, In(kRestartGreetingPatience), kGreetingGrace);
    const std::vector<StoreAddress> stores = StoresAmong(greetings, place.cluster);
    for (const StoreAddress& each : stores) {
      if (each.store != place.store) place.SetAddress(each.store, each.address);
    }
    const ClusterId foreign = CommonCluster(greetings).value_or(ClusterId());
    // One wrong address among several must not keep a cluster from restarting.
    if (!stores.empty() || !foreign.valid() || 2 * StoresAmong(greetings, foreign).size() <= greetings.size()) {
      return Status::Ok();
    }
    return {
        StatusCode::kWrongTarget,
        fmt::format("it belongs to store {} of cluster {}, but --join leads to cluster {}: correct --join, or mount "
                    "the right disk",
                    place.store.value(), place.cluster.value(), foreign.value())};
  }

  Result<bool> HoldsReplicas(const Place& place) {
    StoreDirectory directory(runtime_);
    ORRERY_RETURN_IF_ERROR(directory.Open({.cluster = ToString(place.cluster),
                                           .store = place.store,
                                           .engine = options_.store.engine,
                                           .committer = options_.store.committer,
                                           .log = options_.store.log}));
    return !directory.logs().Groups().empty();
  }

  /// Ok if the directory, which the cluster has refused, may be set aside.
  Status CheckMayDiscard(const IdChoice& choice, const Place& place) {
    const StoreOverview* const known = choice.Find(place.store);
    if (known != nullptr && known->condition() == StoreCondition::kTombstone) {
      if (options_.rejoins) return Status::Ok();
      return {StatusCode::kConflict,
              fmt::format("store {} was removed from the cluster: start it with --rejoin to set its data aside and "
                          "join with a new id",
                          place.store.value())};
    }
    const StoreId owner = choice.OwnerOfAddress();
    const bool has_lost_address = owner.valid() && owner != place.store;
    const bool is_superseded =
        known != nullptr && options_.refusal.code() == StatusCode::kConflict && !place.IsProvisional();
    // Any other refusal would meet a new directory too.
    if (!has_lost_address && !is_superseded) return options_.refusal;
    ORRERY_ASSIGN_OR_RETURN(const bool holds_replicas, HoldsReplicas(place));
    if (!holds_replicas) return Status::Ok();
    ORRERY_PROBE(runtime_.probes, "server.join.refused_directory_kept");
    return {options_.refusal.code(),
            fmt::format("{}; it holds replicas, so it is kept: mount the directory that was last used at {}, or an "
                        "empty one",
                        options_.refusal.message(), options_.address)};
  }

  Result<Place> BeginAnew(IdChoice& choice, const Place& old) {
    // A program that is too old is refused with the same code as a superseded directory, and with every directory.
    ORRERY_RETURN_IF_ERROR(choice.CheckVersion(options_.version_max));
    ORRERY_RETURN_IF_ERROR(CheckMayDiscard(choice, old));
    ORRERY_RETURN_IF_ERROR(choice.CheckSettings(options_.settings));
    ORRERY_ASSIGN_OR_RETURN(const StoreId store, ChooseId(choice));
    Place place = choice.PlaceOf(store);
    Status status;
    runtime_.offload.Run(Lane::kBackground,
                         [&] { status = SettleAnew(runtime_.disk, options_.store.engine, place, incarnation_); });
    ORRERY_RETURN_IF_ERROR(status);
    ORRERY_PROBE(runtime_.probes, "server.join.began_anew");
    ORRERY_LOG(runtime_.log, LogLevel::kWarn, "join",
               "the cluster refuses the data of store {}, which is now in quarantine; joining as store {}",
               old.store.value(), store.value());
    return place;
  }

  Runtime& runtime_;
  Dialer& dialer_;
  const JoinOptions& options_;
  const uint64_t process_;
  const Incarnation incarnation_;  ///< If the directory gets an identity.
  std::string problem_ = "starting: looking for the cluster";
  bool has_looked_ = false;
  ClusterId seen_;  ///< The last one that has answered at --join.
  Mutex settling_;
  std::optional<Result<Place>> outcome_;  ///< For a blank directory.
  Condition settled_{"place settled"};
};

}  // namespace

Result<Place> FindPlace(Runtime& runtime, Dialer& dialer, RpcTransport& transport, const JoinOptions& options) {
  ORRERY_ASSERT(!options.join.empty());
  return PlaceSearch(runtime, dialer, options).Run(transport);
}

}  // namespace orrery::joining
