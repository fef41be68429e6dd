#include "cli/common/session.h"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>

#include "cli/common/certificate_files.h"
#include "cli/common/checks.h"
#include "cli/common/cluster_file.h"
#include "cli/common/commands.h"
#include "cli/common/endpoints.h"
#include "cli/common/environment.h"
#include "cli/common/exit_code.h"
#include "cli/common/output.h"
#include "cli/common/pd_session.h"
#include "cli/common/real_dialer.h"
#include "client/keyspace_client.h"
#include "client/store_tracker.h"
#include "runtime/address_book.h"
#include "runtime/base/escape.h"
#include "runtime/clock.h"
#include "runtime/fiber/retry.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/real/net/frame.h"
#include "runtime/real/real_process.h"
#include "runtime/real/tls/certificate_name.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_transport.h"
#include "workloads/tikv/tikv_network.h"

namespace orrery::cli {
namespace {

/// Stores that have not said by then who leads are asked one after the other, as those that do not know.
constexpr Duration kFindLeaderPatience = milliseconds(500);
/// Commands must also work while the placement driver does not answer.
constexpr Duration kDiscoveryPatience = seconds(2);

/// Attempts begin at a second and grow up to this. They do not depend on --timeout, which only says when to give up: a
/// silent store is left as early with a long timeout as with a short one, and a slow one is still heard.
constexpr Duration kAttemptTimeoutMax = seconds(60);

int Complain(const Status& status) {
  Print(stderr, "orrery: {}\n", ErrorLine(status));
  return ExitCodeOf(status);
}

Result<ClusterTlsOptions> SessionTls(const ClusterTlsConfig& config, const SessionOptions& session) {
  if (!session.user.empty() && !session.endpoints.empty() && session.certificates.empty()) {
    return Status(StatusCode::kInvalidArgument, "--user with --endpoints needs --certificates");
  }
  if (!session.user.empty() && (config.directory.empty() || !config.certificate.empty())) {
    return Status(StatusCode::kInvalidArgument,
                  "--user needs cluster_tls.directory, and no cluster_tls.certificate, in " + session.config_path);
  }
  const std::string& user = session.user.empty() ? config.user : session.user;
  ORRERY_RETURN_IF_ERROR(CheckUserName(user).Wrap(session.user.empty() ? "cluster_tls.user" : "--user"));
  return DialerTlsOptionsOf(config, {.user = user});
}

Result<RealOptions> ClientProcessOptions(const ClusterConfig& cluster, const SessionOptions& session) {
  RealOptions options{.cluster = cluster.cluster};
  // A client's node id only has to differ from those of other clients: the process id and the time do.
  const auto ticks = static_cast<uint64_t>(std::chrono::steady_clock::now().time_since_epoch().count());
  options.node = NodeId(kClientNodeBit | (Mix64(HashCombine(ticks, static_cast<uint64_t>(getpid()))) >> 1));
  for (const ClusterStore& store : cluster.stores) options.addresses[NodeIdOf(store.id)] = store.address;
  options.log.level = LogLevel::kError;
  options.handle_signals = true;
  options.skips_suspensions = !session.is_interactive;
  ORRERY_ASSIGN_OR_RETURN(options.cluster_tls, SessionTls(cluster.cluster_tls, session));
  if (const ClusterTlsOptions& own = options.cluster_tls; session.grpc && cluster.tls.wanted()) {
    options.tls = {.certificate = own.certificate, .key = own.key, .ca = own.ca};
  }
  return options;
}

Result<std::unique_ptr<Network>> GrpcNetwork(Runtime& runtime, const ClusterConfig& cluster) {
  std::map<NodeId, TikvAddresses> addresses;
  for (const ClusterStore& store : cluster.stores) {
    if (!store.doors.contains(kTikvDoor) || !store.doors.contains(kPdV2Door)) {
      return Status(StatusCode::kInvalidArgument,
                    "--grpc: store " + ToString(store.id) + " lacks a tikv_address or a pd_v2_address");
    }
    addresses[NodeIdOf(store.id)].store = store.doors.at(kTikvDoor);
    addresses[NodeIdOf(store.id)].placement = store.doors.at(kPdV2Door);
  }
  return std::unique_ptr<Network>(
      std::make_unique<TikvNetwork>(runtime, [addresses](NodeId store) mutable { return addresses[store]; }));
}

/// What a command knows of a cluster before it has asked the endpoints.
ClusterConfig UnknownCluster(const SessionOptions& options) {
  ClusterConfig cluster;
  cluster.cluster = kAnyCluster;
  if (!options.certificates.empty()) {
    cluster.cluster_tls = {.mode = ClusterTlsMode::kRequire, .directory = options.certificates};
  }
  return cluster;
}

Status DialEndpoints(const SessionOptions& options, const EndpointsCommand& body) {
  const Result<std::vector<std::string>> endpoints = ParseStoreAddresses(options.endpoints);
  ORRERY_RETURN_IF_ERROR(endpoints.status().Wrap(kJoinVariable));  // Those of the flag were checked with it.
  ORRERY_ASSIGN_OR_RETURN(const RealOptions real, ClientProcessOptions(UnknownCluster(options), options));
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RealProcess> process, RealProcess::Create(real));
  return process->RunFiber([&](Runtime& runtime) {
    RealDialer dialer(*process, real.cluster_tls);
    return body(runtime, dialer, *endpoints);
  });
}

Result<ClusterConfig> FindCluster(const SessionOptions& options) {
  if (options.endpoints.empty()) return LoadClusterFile(options.config_path);
  ClusterConfig cluster = UnknownCluster(options);
  const auto identify = [&](Runtime& runtime, joining::Dialer& dialer, const std::vector<std::string>& endpoints) {
    const Deadline deadline = Deadline::After(runtime.clock.Now(), options.timeout());
    return Retry(runtime, Backoff::Every(milliseconds(200)), deadline, [&]() -> NextTry {
      const Status status = IdentifyEndpoints(runtime, dialer, endpoints, deadline, cluster);
      return status.code() == StatusCode::kUnavailable && options.awaits_stores ? NextTry::Later(status) : status;
    });
  };
  ORRERY_RETURN_IF_ERROR(DialEndpoints(options, identify));
  return cluster;
}

/// Suspends.
Result<Keyspace> ChosenKeyspace(Runtime& runtime, RpcClient& rpc, const ClusterConfig& cluster,
                                const SessionOptions& options) {
  if (options.keyspace.empty() || options.keyspace == kDefaultKeyspaceName) return Keyspace();
  if (cluster.placement.members.empty()) {
    return Status(StatusCode::kInvalidArgument, "--keyspace: a cluster without a placement driver has no keyspaces");
  }
  PdClient pd(runtime, rpc, WhomToAsk(cluster));
  const Result<KeyspaceOverview> found =
      FindKeyspace(pd, options.keyspace, Deadline::After(runtime.clock.Now(), options.timeout()));
  if (found.ok()) return Keyspace{found->id};
  // Scripts take kNotFound for an absent key.
  if (found.code() == StatusCode::kNotFound)
    return Status(StatusCode::kInvalidArgument, std::string(found.status().message()));
  return found.status();
}

/// Sets `has_sent_change` when it ends, also if a signal cancels it.
Status RunBody(Runtime& runtime, ClusterConfig& cluster, const SessionOptions& options,
               const std::function<Status(Session&)>& body, bool& has_sent_change) {
  std::unique_ptr<Network> grpc;
  if (options.grpc) {
    ORRERY_ASSIGN_OR_RETURN(grpc, GrpcNetwork(runtime, cluster));
  }
  const RpcEnvironment native = RpcEnvironment::Of(runtime);
  RpcTransport transport({.scheduler = native.scheduler,
                          .domain = native.domain,
                          .network = grpc ? *grpc : native.network,
                          .probes = native.probes,
                          .random = native.random});
  RpcClient rpc(transport);
  const std::shared_ptr<void> at_end(nullptr, [&](void*) { has_sent_change = rpc.has_sent_change(); });
  if (!options.endpoints.empty()) {
    const Duration patience = std::min(kDiscoveryPatience, options.timeout());
    DiscoverStores(runtime, rpc, Deadline::After(runtime.clock.Now(), patience), cluster);
  }
  ORRERY_ASSIGN_OR_RETURN(const Keyspace keyspace, ChosenKeyspace(runtime, rpc, cluster, options));
  ClientOptions client{.attempt_timeout_max = kAttemptTimeoutMax, .keyspace = keyspace};
  for (const ClusterStore& store : cluster.stores) client.stores.push_back(store.id);
  KvClient kv(runtime, rpc, client);
  AdminClient admin(runtime, rpc, kv);
  Task tracker = options.grpc ? Task() : TrackStores(runtime, rpc, client.stores);
  Session session{.cluster = cluster,
                  .runtime = runtime,
                  .rpc = rpc,
                  .kv = kv,
                  .admin = admin,
                  .store_tracker = tracker,
                  .timeout = options.timeout(),
                  .until = Deadline::After(runtime.clock.Now(), options.timeout()),
                  .json = options.json,
                  .keyspace = keyspace};
  admin.FindLeader(Deadline::After(runtime.clock.Now(), std::min(kFindLeaderPatience, options.timeout() / 2)));
  return body(session);
}

/// Prints why stores could not be reached, with `all` also those that are only absent. True if one of them refused to
/// speak with us: waiting does not help.
bool ExplainConnections(RealProcess& process, bool all) {
  bool refused = false;
  for (const auto& [node, address] : process.runtime().addresses.all()) {
    const Status why = process.LastConnectError(node);
    const bool refuses = why.code() == StatusCode::kWrongTarget || why.code() == StatusCode::kVersionMismatch;
    if (why.ok() || !(all || refuses)) continue;
    Print(stderr, "  store {} at {}: {}\n", node.value(), EscapeLine(address), EscapeLine(why.ToString()));
    refused |= refuses;
  }
  return refused;
}

/// Prints the error, and what else there is to know about it. Returns the exit code.
int Explain(const Status& status, RealProcess& process) {
  const int code = Complain(status);
  if (code != kExitUnavailable && code != kExitUnknown && code != kExitRefused) return code;
  const bool refused = ExplainConnections(process, code != kExitRefused);
  return refused && code == kExitUnavailable ? kExitRefused : code;
}

}  // namespace

Deadline Session::deadline() const {
  runtime.scheduler.Yield();
  return Deadline::After(runtime.clock.Now(), timeout);
}

ClientOptions Session::client_options() const {
  ClientOptions options{
      .stores = kv.router().stores(), .attempt_timeout_max = kAttemptTimeoutMax, .keyspace = keyspace};
  std::stable_partition(options.stores.begin(), options.stores.end(),
                        [&](StoreId store) { return store == kv.router().Target(); });
  return options;
}

void Countdown::Note(uint64_t remaining) {
  if (remaining >= fewest_) return;
  fewest_ = remaining;
  session_.OnProgress();
}

StepDeadlines::StepDeadlines(Session& session, std::string what) : session_(session), progress_(std::move(what), 0) {
  progress_.AlsoWithoutTerminal();
}

Deadline StepDeadlines::operator()() {
  if (steps_++ > 0) progress_.Update(steps_ - 1, session_.runtime.clock.Now());
  return session_.OnProgress();
}

int RunSession(const SessionOptions& options, const std::function<Status(Session&)>& body) {
  Result<ClusterConfig> cluster = FindCluster(options);
  if (!cluster.ok()) return Complain(cluster.status());
  const Result<RealOptions> real = ClientProcessOptions(*cluster, options);
  if (!real.ok()) return Complain(real.status());
  Result<std::unique_ptr<RealProcess>> process = RealProcess::Create(*real);
  if (!process.ok()) return Complain(process.status());
  bool has_sent_change = false;
  Status status = (*process)->RunFiber(
      [&](Runtime& runtime) { return RunBody(runtime, *cluster, options, body, has_sent_change); });
  const bool is_stopped = status.code() == StatusCode::kCancelled && (*process)->stop_requested();
  if (is_stopped && (options.writes || has_sent_change)) {
    status = Status(StatusCode::kUnknownOutcome, "stopped by request; a write that was under way may take effect");
  }
  return status.ok() || (is_stopped && options.runs_until_stopped) ? kExitOk : Explain(status, **process);
}

int RunAtEndpoints(const SessionOptions& options, const EndpointsCommand& body) {
  const Status status = DialEndpoints(options, body);
  return status.ok() ? kExitOk : Complain(status);
}

void AddSessionOptions(CLI::App& command, SessionOptions& options) {
  options.config_path = DefaultClusterFile();
  if (!EnvironmentNamesClusterFile()) options.endpoints = EnvironmentValue(kJoinVariable);
  options.certificates = EnvironmentValue(kCertificatesVariable);
  CLI::Option* file =
      command.add_option("-c,--config", options.config_path, "The cluster file (default: ORRERY_CONFIG)")
          ->capture_default_str()
          ->each([&options](const std::string&) { options.endpoints.clear(); });
  CLI::Option* endpoints =
      command
          .add_option("--endpoints", options.endpoints,
                      "Addresses of one or more stores, instead of a cluster file (default: ORRERY_JOIN)")
          ->type_name("HOST[:PORT],...")
          ->check([](const std::string& list) { return std::string(ParseStoreAddresses(list).status().message()); })
          ->excludes(file);
  CLI::Option* certificates =
      command
          .add_option("--certificates", options.certificates,
                      "With --endpoints: speak TLS, with the files of `orrery cert` in this directory "
                      "(default: ORRERY_CERTIFICATES)")
          ->type_name("DIR")
          ->check(NotEmptyCheck());
  if (options.endpoints.empty()) {
    certificates->needs(endpoints);
  } else {
    certificates->excludes(file);
  }
  command.add_option("--user", options.user, "User to authenticate as; overrides cluster_tls.user");
  command.add_option("--timeout", options.timeout_seconds, "Seconds to wait for an answer")
      ->check(NotEmptyCheck())
      ->check(CLI::Range(0.1, 86400.0))
      ->capture_default_str();
  command
      .add_option_function<std::string>(
          "-o,--output", [&options](const std::string& format) { options.json = format == "json"; }, "table or json")
      ->check(CLI::IsMember({"table", "json"}));
}

}  // namespace orrery::cli
