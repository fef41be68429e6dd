#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cli/common/progress.h"
#include "client/admin_client.h"
#include "client/kv_client.h"
#include "runtime/base/time.h"
#include "runtime/real/real_options.h"

namespace orrery {
class Task;
struct ClusterConfig;
namespace joining {
class Dialer;
}
}  // namespace orrery

namespace orrery::cli {

/// How a command finds its cluster. Filled from the command line.
struct SessionOptions {
  std::string config_path = "cluster.toml";
  double timeout_seconds = 10;
  bool json = false;
  bool grpc = false;                ///< What TiKV's protocol can say goes to the stores' addresses for it.
  std::string user = {};            ///< Whose certificate to present; empty: as the cluster's file says.
  std::string endpoints = {};       ///< A list of addresses. Not empty: there is no cluster file.
  std::string certificates = {};    ///< With `endpoints`, as cluster_tls.directory; empty: no TLS.
  std::string keyspace = {};        ///< Empty: the default one.
  bool runs_until_stopped = false;  ///< The command has no other end, so SIGINT and SIGTERM mean success.
  bool writes = false;              ///< It writes keys, so SIGINT and SIGTERM always leave the outcome unknown.
  bool is_interactive = false;      ///< Its transactions last while a person thinks, so all time counts.
  bool awaits_stores = false;       ///< It is no error if none of `endpoints` answers at first.

  Duration timeout() const { return Duration(static_cast<int64_t>(timeout_seconds * 1e9)); }
};

/// What a command works with, on a fiber.
struct Session {
  const ClusterConfig& cluster;
  Runtime& runtime;
  RpcClient& rpc;
  KvClient& kv;
  AdminClient& admin;
  Task& store_tracker;  ///< See TrackStores.
  Duration timeout;
  Deadline until;          ///< When a command that gives one answer has to end.
  bool json = false;       ///< -o json.
  Keyspace keyspace = {};  ///< Of `kv` and client_options().

  /// For one answer, from now. Suspends, for the loop to read the clock: the caller may have computed, written or read
  /// for long since it last did.
  Deadline deadline() const;
  /// A long command has made progress: `until` begins anew. Returns it. Suspends.
  Deadline OnProgress() { return until = deadline(); }
  /// For a further client: it begins with the store that this one believes to lead.
  ClientOptions client_options() const;
};

/// For a wait until a number reaches zero: the session's timeout begins anew whenever the number is lower than ever.
class Countdown {
 public:
  /// `session` outlives it.
  explicit Countdown(Session& session) : session_(session) {}
  /// Suspends if `remaining` is the lowest so far.
  void Note(uint64_t remaining);

 private:
  Session& session_;
  uint64_t fewest_ = UINT64_MAX;
};

/// For a walk over many regions: each call returns the deadline of another step, and shows how many are done.
class StepDeadlines {
 public:
  /// `session` outlives it.
  StepDeadlines(Session& session, std::string what);
  /// Suspends.
  Deadline operator()();

 private:
  Session& session_;
  Progress progress_;
  uint64_t steps_ = 0;
};

/// Reads the cluster's file or asks the endpoints, starts a client process without a disk and runs `body` on a fiber of
/// it. Prints an error, with why stores could not be reached, to standard error. Returns the exit code.
int RunSession(const SessionOptions& options, const std::function<Status(Session&)>& body);
/// The same for a command that reaches `options.endpoints` before they belong to a cluster.
using EndpointsCommand = std::function<Status(Runtime&, joining::Dialer&, const std::vector<std::string>& endpoints)>;
int RunAtEndpoints(const SessionOptions& options, const EndpointsCommand& body);

}  // namespace orrery::cli
