#include "cli/redis_import/command.h"

#include <CLI/CLI.hpp>
#include <csignal>

#include "cli/common/checks.h"
#include "cli/common/exit_code.h"
#include "cli/common/input_file.h"
#include "cli/common/output.h"
#include "cli/redis_import/import.h"
#include "runtime/base/escape.h"
#include "server/redis/data/layout.h"

namespace orrery::redis_import {
namespace {

struct ImportArguments {
  ImportOptions options;
  std::string source_password_file;
  std::string target_password_file;
};

std::string WrongServer(const std::string& word) {
  if (word.find("://") != std::string::npos || word.find('@') != std::string::npos) {
    return "give host:port, not a URL; users, passwords and TLS have options of their own";
  }
  return word.starts_with('/') ? "" : cli::WrongAddress(word);
}

CLI::Option* AddEndpoint(CLI::App& command, const std::string& flag, const std::string& help, Endpoint& endpoint,
                         std::string& password_file) {
  CLI::Option* address = command.add_option(flag, endpoint.addresses, help)->required();
  address->check(CLI::Validator(WrongServer, "HOST:PORT"));
  CLI::Option* password =
      command.add_option(flag + "-password-file", password_file, "File whose first line is the password");
  command.add_option(flag + "-user", endpoint.user, "The user to log in as")->needs(password);
  CLI::Option* tls = command.add_flag(flag + "-tls", endpoint.tls, "Use TLS, and verify the server's certificate");
  command.add_option(flag + "-ca", endpoint.ca_file, "The authority to trust; default: the system's")->needs(tls);
  CLI::Option* certificate = command.add_option(flag + "-cert", endpoint.certificate_file, "A client certificate");
  certificate->needs(tls)->needs(
      command.add_option(flag + "-key", endpoint.key_file, "The key of the client certificate")->needs(certificate));
  return address;
}

Status LoadPassword(const std::string& path, Endpoint& endpoint) {
  if (path.empty()) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(endpoint.password, cli::ReadFirstLine(path));
  if (endpoint.password.empty()) return {StatusCode::kInvalidArgument, path + " has no password in its first line"};
  return Status::Ok();
}

Status Import(ImportArguments& arguments) {
  ImportOptions& options = arguments.options;
  ORRERY_RETURN_IF_ERROR(LoadPassword(arguments.source_password_file, options.source));
  ORRERY_RETURN_IF_ERROR(LoadPassword(arguments.target_password_file, options.target));
  options.target.timeout_seconds = options.source.timeout_seconds;
  std::signal(SIGPIPE, SIG_IGN);
  return RunImport(options);
}

}  // namespace

void AddRedisImportCommand(CLI::App& app, cli::Action& action) {
  const auto arguments = std::make_shared<ImportArguments>();
  ImportOptions& options = arguments->options;
  CLI::App& command = *app.add_subcommand("redis-import", "Copy a running Redis into Orrery, then compare the two");
  AddEndpoint(command, "--from", "The source; may be the absolute path of a Unix socket", options.source,
              arguments->source_password_file)
      ->expected(1);
  AddEndpoint(command, "--to", "Orrery's Redis addresses, comma-separated; the next is used if one fails",
              options.target, arguments->target_password_file)
      ->delimiter(',');
  command.add_option("--db", options.databases, "Only these databases, comma-separated")
      ->delimiter(',')
      ->check(CLI::Range(0U, kRedisDatabases - 1));
  CLI::Option* replace = command.add_flag("--replace", options.replace, "Overwrite keys that exist and differ");
  CLI::Option* prune = command.add_flag("--delete-extra", options.delete_extra, "Delete keys that the source lacks");
  command.add_flag("--merge", options.merge, "Accept keys that the source lacks")->excludes(prune);
  command.add_flag("--compare-only", options.compare_only, "Write nothing")->excludes(replace)->excludes(prune);
  command.add_option("--connections", options.connections, "Batches of keys processed concurrently")
      ->check(CLI::Range(1, 64))
      ->capture_default_str();
  command.add_option("--timeout", options.source.timeout_seconds, "Seconds to wait for a reply, and to retry")
      ->check(CLI::Range(1, 86400))
      ->capture_default_str();
  command.footer(
      "Keys that exist are kept, so it is safe to repeat. Exits with 6 if keys differ. See docs/use/redis/import.md.");
  command.callback([arguments, &action] {
    action = [arguments] {
      const Status status = Import(*arguments);
      if (!status.ok()) cli::Print(stderr, "orrery: redis-import: {}\n", EscapeLine(status.message()));
      return cli::ExitCodeOf(status);
    };
  });
}

}  // namespace orrery::redis_import
