#include <CLI/CLI.hpp>
#include <memory>

#include "cli/backup/reporting.h"
#include "cli/common/checks.h"
#include "cli/common/commands.h"
#include "cli/common/descriptors.h"
#include "cli/common/exit_code.h"
#include "cli/common/input_file.h"
#include "cli/common/key_flags.h"
#include "cli/common/output.h"
#include "cli/serve/open_ports.h"
#include "embedded/database_backup.h"
#include "embedded/database_path.h"
#include "runtime/real/os_encryption.h"
#include "runtime/real/real_process.h"
#include "server/redis/session/redis_node.h"
#include "server/version.h"

namespace orrery::cli {
namespace {

struct RedisArguments {
  std::string directory;
  std::string address = "127.0.0.1";
  uint16_t port = 6379;
  std::string password_file;
  std::vector<std::string> redeliver_prefixes;
  encryption::KeySource keys;
  std::string status_address;
  std::string backup_directory;
  uint64_t backup_rate = 0;
};

/// The first line of the file.
Result<Bytes> ReadPassword(const std::string& path) {
  if (path.empty()) return Bytes();
  ORRERY_ASSIGN_OR_RETURN(Bytes password, ReadFirstLine(path));
  if (password.empty()) return Status(StatusCode::kInvalidArgument, path + " has no password in its first line");
  return password;
}

Result<RedisBackupOptions> BackupOptionsOf(const RedisArguments& arguments) {
  const std::string& directory = arguments.backup_directory;
  if (directory.empty()) return RedisBackupOptions();
  if (directory.find("://") != std::string::npos) {
    return Status(StatusCode::kInvalidArgument, "--backup-dir takes a directory, not " + directory);
  }
  ORRERY_RETURN_IF_ERROR(embedded::CheckBackupDirectory(directory, arguments.directory));
  return RedisBackupOptions{
      .open_location = [directory, source = arguments.keys]() -> Result<std::unique_ptr<backup::ObjectStore>> {
        ORRERY_ASSIGN_OR_RETURN(const encryption::Options keys,
                                encryption::LoadKeys(source));  // They may have rotated.
        return embedded::OpenBackupDirectory(directory, true, keys);
      },
      .source = embedded::BackupSourceOf(arguments.directory),
      .bytes_per_second = arguments.backup_rate};
}

Status RunRedis(const RedisArguments& arguments) {
  TakeAllDescriptors();
  const bool ipv6 = arguments.address.find(':') != std::string::npos;
  RedisNodeOptions node{.address = (ipv6 ? "[" + arguments.address + "]" : arguments.address) + ":" +
                                   std::to_string(arguments.port)};
  ORRERY_ASSIGN_OR_RETURN(node.password, ReadPassword(arguments.password_file));
  node.redeliver_prefixes = arguments.redeliver_prefixes;
  node.status_address = arguments.status_address;
  node.database.engine.counts_hits = !arguments.status_address.empty();
  node.database.retention = Duration::zero();  // Nobody could ask for what was there.
  ORRERY_ASSIGN_OR_RETURN(const encryption::Options keys, encryption::LoadKeys(arguments.keys));
  ORRERY_RETURN_IF_ERROR(embedded::CheckDatabasePath(arguments.directory, true, keys));
  ORRERY_ASSIGN_OR_RETURN(node.backup, BackupOptionsOf(arguments));
  RealOptions options{
      .cluster = ClusterId(1), .node = NodeId(1), .data_directory = arguments.directory, .encryption = keys};
  options.log.name = "redis";
  options.handle_signals = true;
  options.build = {.version = kVersion, .commit = ShortCommit()};
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RealProcess> process, RealProcess::Create(options));
  Log& log = process->runtime().log;
  if (!IsOptimized()) ORRERY_LOG(log, LogLevel::kWarn, "redis", "{}", kUnoptimizedWarning);
  if (node.password.empty())
    WarnIfOpen(log, "--address", node.address, "can read and change all data; see --password-file");
  WarnIfOpen(log, "--status-address", node.status_address, "can read the health status and metrics");
  return process->Run([&](Runtime& runtime) { return CreateRedisNode(runtime, node); }).Wrap(arguments.directory);
}

}  // namespace

void AddRedisCommand(CLI::App& app, Action& action) {
  const auto arguments = std::make_shared<RedisArguments>();
  CLI::App* redis = app.add_subcommand("redis", "Serve Redis clients from a directory: one process, no cluster");
  redis->add_option("--dir", arguments->directory, "Data directory; created if missing")->required();
  redis->add_option("--port", arguments->port, "Port to listen on")->check(CLI::Range(1, 65535))->capture_default_str();
  redis->add_option("--address", arguments->address, "Address or host name to listen on; 0.0.0.0 for all interfaces")
      ->capture_default_str();
  redis->add_option("--password-file", arguments->password_file,
                    "File whose first line is the password; without it, clients need no password");
  redis->add_option("--redeliver-prefix", arguments->redeliver_prefixes,
                    "BLPOP and BRPOP deliver at least once from lists whose keys begin with this; may be repeated");
  redis->add_option("--status-address", arguments->status_address, "host:port for HTTP: /health, /ready and /metrics")
      ->check(ListenCheck());
  AddKeyFlags(*redis, arguments->keys);
  CLI::Option* backups =
      redis->add_option("--backup-dir", arguments->backup_directory, "Directory in which BGSAVE stores backups");
  AddRateFlag(*redis, "--backup-rate", arguments->backup_rate)->needs(backups);
  redis->callback([arguments, &action] {
    action = [arguments] {
      const Status status = RunRedis(*arguments);
      if (!status.ok()) Print(stderr, "orrery: redis: {}\n", status.ToString());
      return ExitCodeOf(status);
    };
  });
}

}  // namespace orrery::cli
