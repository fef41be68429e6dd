#pragma once

#include <functional>

#include "cli/common/commands.h"
#include "cli/common/session.h"
#include "client/backup/cluster.h"

namespace orrery::cli {

/// Adds `orrery backup create|list|verify|remove`.
void AddBackupCommands(CLI::App& app, Action& action);
/// `orrery restore`.
void AddRestoreCommand(CLI::App& app, Action& action);
void AddEncryptionCommands(CLI::App& app, Action& action);

/// The default of --timeout for jobs: long enough for an election and a restart.
inline constexpr double kJobTimeoutSeconds = 60;

/// Runs `body` with the session's cluster. Suspends.
Status WithBackupCluster(Session& session, const std::function<Status(backup::Cluster&)>& body);
/// Runs `body` on a fiber of a process that has no cluster. Prints its error, and returns the exit code.
int RunWithoutCluster(const std::function<Status(Runtime&)>& body);
/// kInvalidArgument lists the names there are, and says `where`.
Result<Keyspace> FindKeyspace(const std::map<uint32_t, std::string>& names, const std::string& name,
                              std::string_view where);

}  // namespace orrery::cli
