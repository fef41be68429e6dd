#pragma once

#include <CLI/CLI.hpp>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "api/pd/pd_admin_api.h"
#include "cli/common/commands.h"
#include "cli/common/session.h"
#include "client/pd_client.h"

namespace orrery::cli {

/// What people say to the placement driver, filled from the command line; each command has its part of it.
struct PdArguments {
  SessionOptions session;
  uint64_t store = 0;
  std::string store_name;  ///< An id or an address.
  uint64_t region = 0;
  uint64_t from = 0;
  uint64_t to = 0;
  uint64_t old_store = 0;
  std::vector<std::string> keys;
  std::vector<std::string> settings;  ///< NAME=VALUE.
  bool hex = false;
  bool wait = false;     ///< For what takes long.
  bool no_wait = false;  ///< For what takes seconds.
  std::string address;
  std::string service;
  std::string keyspace;
  std::string safe_point = "now";
  double seconds = 3600;
};

/// What a command works with that talks to the placement driver, on a fiber.
struct PdSession {
  Session& session;
  PdClient& pd;
  const PdArguments& arguments;

  bool json() const { return arguments.session.json; }
  Deadline until() const { return session.until; }
  /// Asks and decodes: api/pd/pd_admin_api.h.
  template <class Answer>
  Result<Answer> Ask(RpcMethod method, const Bytes& request = Bytes()) const {
    return pd.Call<Answer>(method, request, session.until);
  }
};

using PdCommand = std::function<Status(const PdSession&)>;

/// The processes that hold the placement driver, as the file says, then all others: they know who holds it now.
std::vector<StoreId> WhomToAsk(const ClusterConfig& cluster);
/// Runs a command that talks to the placement driver. kInvalidArgument if the cluster has none.
Status RunWithPd(Session& session, const PdArguments& arguments, const PdCommand& command);
/// Adds the command `name` to `noun`. It ends with an error where the cluster has no placement driver.
CLI::App* AddPdCommand(CLI::App& noun, Action& action, const std::shared_ptr<PdArguments>& arguments, const char* name,
                       const char* help, PdCommand command);

/// Waits until the operator `id` has ended, and says how: kConflict if it was cancelled, kTimeout if it is still under
/// way. Suspends.
Status AwaitOperator(const PdSession& session, uint64_t id);

/// Options that several commands have.
void AddStoreOption(CLI::App& command, uint64_t& store, const char* name, const char* help);
void AddRegionOption(CLI::App& command, PdArguments& arguments);

}  // namespace orrery::cli
