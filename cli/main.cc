#include <sys/auxv.h>
#include <sys/prctl.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <string_view>

#include "cli/backup/commands.h"
#include "cli/common/command_tree.h"
#include "cli/common/commands.h"
#include "cli/common/completion.h"
#include "cli/common/exit_code.h"
#include "cli/common/output.h"
#include "cli/feed/watch_command.h"
#include "cli/inspect/command.h"
#include "cli/migrate/command.h"
#include "cli/recover/command.h"
#include "cli/redis_import/command.h"
#include "runtime/base/escape.h"
#include "runtime/command_line.h"
#include "server/version.h"
#include "txn/coprocessor/blacklist.h"

namespace {

/// The first word that should be a command and is none, explained; empty if there is no such word.
std::string UnknownCommand(const CLI::App& app, int argc, char** argv) {
  const CLI::App* at = &app;
  for (int i = 1; i < argc; ++i) {
    const auto commands = orrery::cli::CommandsOf(*at);
    if (commands.empty() || argv[i][0] == '-') return "";
    const CLI::App* next = nullptr;
    std::string names;
    for (const CLI::App* command : commands) {
      if (command->get_name() == argv[i]) next = command;
      names += (names.empty() ? "" : ", ") + command->get_name();
    }
    if (next == nullptr) return "no command \"" + std::string(argv[i]) + "\"; there are " + names;
    at = next;
    if (at->get_option_no_throw("DIR") != nullptr && ++i < argc && argv[i][0] == '-') return "";  // DIR is no command.
  }
  return "";
}

/// `dev`, `host` and --heap-profile execute /proc/self/exe, which the kernel would name "exe" in ps and top.
void RestoreProcessName(const char* program) {
  const auto* executed = reinterpret_cast<const char*>(getauxval(AT_EXECFN));  // NOLINT(performance-no-int-to-ptr)
  if (executed == nullptr || std::string_view(executed) != "/proc/self/exe") return;
  prctl(PR_SET_NAME, std::filesystem::path(program).filename().c_str());
}

void AddMigrateCommand(CLI::App& app, orrery::cli::Action& action) {
  const auto arguments = std::make_shared<orrery::migrate::MigrateArguments>();
  CLI::App* migrate = app.add_subcommand("migrate", "Convert the data of a stopped cluster of release 0.0.1, in place");
  migrate->add_option("directories,--dir", arguments->directories,
                      "Data directories of stores, or the directory of `orrery dev`");
  migrate->add_option("-c,--config", arguments->config_path,
                      "Take the directories that this file lists; without any argument ORRERY_CONFIG or cluster.toml");
  migrate->add_flag("--dry-run", arguments->dry_run, "Convert and verify, then discard the result");
  migrate->footer(
      "Needs a majority of the stores. Keeps the old data in format-0/ in each directory, and is safe to interrupt and "
      "repeat. "
      "Afterwards start the stores as before. See docs/operate/upgrades.md.");
  migrate->callback(
      [arguments, &action] { action = [arguments] { return orrery::migrate::RunMigrateCommand(*arguments); }; });
}

void AddSqlBlacklistCommand(CLI::App& app, orrery::cli::Action& action) {
  CLI::App* command =
      app.add_subcommand("sql-blacklist", "Print the SQL that makes TiDB compute the functions that stores refuse");
  command->callback([&action] {
    action = [] {
      for (const std::string& name : orrery::cop::FunctionsToBlacklist()) {
        orrery::cli::Print(
            "DELETE FROM mysql.expr_pushdown_blacklist WHERE name = '{0}';\n"
            "INSERT INTO mysql.expr_pushdown_blacklist (name) VALUES ('{0}');\n",
            name);
      }
      orrery::cli::Print("ADMIN RELOAD EXPR_PUSHDOWN_BLACKLIST;\n");
      return static_cast<int>(orrery::cli::kExitOk);
    };
  });
}

}  // namespace

int main(int argc, char** argv) {
  if (argc > 0) RestoreProcessName(argv[0]);
  CLI::App app(
      "Orrery is a replicated key-value database that also runs inside a deterministic simulator.\n\n"
      "First start a cluster on this machine, and then use it from another terminal in the same folder:\n"
      "  orrery dev\n"
      "  export ORRERY_CONFIG=orrery-dev/cluster.toml\n"
      "  orrery kv put greeting hello\n"
      "  orrery kv get greeting\n");
  app.set_version_flag("--version", orrery::VersionLine("orrery"));
  app.require_subcommand(1);
  app.failure_message([](const CLI::App*, const CLI::Error& error) {
    return orrery::EscapeLine(error.what()) + "\nRun with --help for more information.\n";
  });
  app.footer(
      "Exit codes: 0 ok; 1 usage or configuration; 2 key absent; 3 unavailable, no effect; 4 outcome unknown; 5 "
      "storage; 6 refused; 7 degraded and 8 critical (ctl health); 10 invariant violated; 15 undecided.");
  orrery::cli::Action action;
  orrery::cli::AddDevCommand(app, action);
  orrery::cli::AddKvCommands(app, action);
  orrery::cli::AddWatchCommand(app, action);
  orrery::cli::AddRedisCommand(app, action);
  orrery::GroupNewCommands(app, "Trying Orrery and using its data");
  orrery::cli::AddStoreCommand(app, action);
  orrery::cli::AddHostCommand(app, action);
  orrery::cli::AddControlCommands(app, action);
  orrery::cli::AddCertCommand(app, action);
  orrery::cli::AddEncryptionCommands(app, action);
  orrery::GroupNewCommands(app, "Running a cluster");
  orrery::cli::AddBackupCommands(app, action);
  orrery::cli::AddRestoreCommand(app, action);
  orrery::redis_import::AddRedisImportCommand(app, action);
  AddMigrateCommand(app, action);
  orrery::inspect::AddInspectCommand(app, action);
  orrery::recovery::AddRecoverCommand(app, action);
  orrery::GroupNewCommands(app, "Copying and repairing data");
  orrery::cli::AddWorkloadCommands(app, action);
  orrery::cli::AddBenchCommand(app, action);
  AddSqlBlacklistCommand(app, action);
  orrery::cli::AddCompletionCommand(app, action);
  orrery::GroupNewCommands(app, "Other tools");
  try {
    orrery::ParseCommandLine(app, argc, argv);
  } catch (const CLI::ParseError& error) {
    const std::string unknown = error.get_exit_code() == 0 ? "" : UnknownCommand(app, argc, argv);
    if (!unknown.empty()) {
      std::fprintf(stderr, "orrery: %s\nRun with --help for more information.\n", orrery::EscapeLine(unknown).c_str());
      return orrery::cli::kExitUsage;
    }
    return app.exit(error) == 0 ? orrery::cli::kExitOk : orrery::cli::kExitUsage;
  }
  const int code = action();
  std::fflush(stdout);
  const orrery::Status printed = orrery::cli::OutputStatus();
  if (printed.ok() || code != orrery::cli::kExitOk) return code;
  orrery::cli::Print(stderr, "orrery: {}\n", printed.ToString());
  return orrery::cli::ExitCodeOf(printed);
}
