#include "cli/inspect/command.h"

#include <CLI/CLI.hpp>
#include <memory>

#include "cli/common/checks.h"
#include "cli/common/descriptors.h"
#include "cli/common/exit_code.h"
#include "cli/common/json_bytes.h"
#include "cli/common/key_flags.h"
#include "cli/common/output.h"
#include "cli/inspect/print.h"
#include "runtime/base/escape.h"
#include "runtime/base/parse_digits.h"
#include "runtime/real/os_encryption.h"

namespace orrery::inspect {
namespace {

using Subcommand = std::function<Status(const InspectArguments&)>;
using Printer = Status (*)(StoppedDirectory&, const InspectArguments&);

/// What the parser fills; it lives as long as the parser.
struct Invocation {
  InspectArguments arguments;
  encryption::KeySource key_source;
  std::string name;
  Subcommand run;
};

Subcommand OnAnyDirectory(Printer print) {
  return [print](const InspectArguments& arguments) {
    ORRERY_ASSIGN_OR_RETURN(const auto directory, StoppedDirectory::Open(arguments.directory, arguments.keys));
    const Status printed = print(*directory, arguments);
    ORRERY_RETURN_IF_ERROR(directory->CheckUndisturbed());
    return printed;
  };
}

template <Printer kPrint>
Status IfStore(StoppedDirectory& directory, const InspectArguments& arguments) {
  if (!directory.is_embedded()) return kPrint(directory, arguments);
  return Status(StatusCode::kWrongTarget,
                "this is an embedded database, which has no regions, Raft logs, keyspaces or transaction records. "
                "It supports stats, get, scan, files, manifest, sst, verify and compact");
}

Status DecodeKeys(InspectArguments& arguments) {
  if (!arguments.base64) return Status::Ok();
  for (std::string* word : {&arguments.key, &arguments.start, &arguments.end, &arguments.prefix}) {
    ORRERY_ASSIGN_OR_RETURN(*word, cli::DecodeBase64(*word));
  }
  return Status::Ok();
}

Status Invoke(Invocation& invocation) {
  ORRERY_RETURN_IF_ERROR(DecodeKeys(invocation.arguments));
  ORRERY_ASSIGN_OR_RETURN(invocation.arguments.keys, encryption::LoadKeys(invocation.key_source));
  return invocation.run(invocation.arguments).Wrap(invocation.arguments.directory);
}

int RunInvocation(Invocation& invocation) {
  cli::TakeAllDescriptors();
  const Status status = Invoke(invocation);
  if (status.ok()) return cli::kExitOk;
  std::fflush(stdout);
  cli::Print(stderr, "orrery: inspect: {}\n", EscapeLine(status.ToString()));
  if (status.code() == StatusCode::kCorruption && invocation.name != "verify" && invocation.name != "sst") {
    cli::Print(stderr, "`orrery inspect DIR verify` lists the damaged files and records.\n");
  }
  return cli::ExitCodeOf(status);
}

/// CLI11 would take a sign, or wrap around.
CLI::Validator WholeNumberFrom(uint64_t least) {
  return CLI::Validator(
      [least](const std::string& word) {
        if (ParseDigits<uint64_t>(word) >= least) return std::string();
        return "\"" + word + "\" is not a whole number from " + std::to_string(least) + " on";
      },
      "");
}

class InspectParser {
 public:
  InspectParser(CLI::App& inspect, std::shared_ptr<Invocation> invocation)
      : inspect_(inspect), invocation_(std::move(invocation)), arguments_(invocation_->arguments) {}

  void AddAll() {
    AddOutput(inspect_);
    cli::AddKeyFlags(inspect_, invocation_->key_source);
    Add("stats", "Identity, sizes and counts; the default", OnAnyDirectory(PrintStats));
    AddRegionCommands();
    AddPairCommands();
    AddVersionCommands();
    Add("files", "Tables, blob files and write-ahead logs", OnAnyDirectory(PrintFiles));
    Add("manifest", "The edits in RocksDB's manifest", OnAnyDirectory(PrintManifest));
    CLI::App& sst = Add("sst", "The entries of one table", PrintTable);
    sst.add_option("file", arguments_.file,
                   "File name, as listed by `files`. Without it, give the table's path in place of DIR");
    AddLimit(sst);
    Add("verify", "Check all checksums and records", OnAnyDirectory(PrintVerdict));
    Add("compact", "Rewrite the files without deleted data; the only command that writes", CompactAndPrint);
  }

 private:
  void AddRegionCommands() {
    Add("regions", "Replicas with their ranges, members and Raft state", OnAnyDirectory(IfStore<PrintRegions>))
        .add_option("--region", arguments_.region, "Only this region")
        ->check(cli::RegionIdCheck());
    CLI::App& log = Add("log", "The Raft log of one region", OnAnyDirectory(IfStore<PrintLog>));
    log.add_option("--region", arguments_.region, "Id of the region")->required()->check(cli::RegionIdCheck());
    log.add_option("--from", arguments_.from, "The index of the first entry")->check(WholeNumberFrom(0));
    AddLimit(log);
  }

  void AddPairCommands() {
    Add("keyspaces", "Keyspaces that have rows or names here", OnAnyDirectory(IfStore<PrintKeyspaces>));
    CLI::App& get = Add("get", "The value of a key", OnAnyDirectory(PrintValue));
    get.add_option("key", arguments_.key)->required();
    get.add_option("--file", arguments_.file, "Write the value to this file, verbatim");
    CLI::App& scan = Add("scan", "Keys and values in order", OnAnyDirectory(PrintPairs));
    AddRange(scan);
    scan.add_flag("--reverse", arguments_.reverse, "In reverse order");
    scan.add_flag("--keys-only", arguments_.keys_only, "Omit the values");
    for (CLI::App* command : {&get, &scan}) {
      command->add_option("--kind", arguments_.kind, "Raw (the default) or transactional data")
          ->check(CLI::IsMember({"raw", "txn"}));
      command->add_option("--column-family", arguments_.column_family, "Of raw data, or of an embedded database");
      command->add_option("--at", arguments_.at, "txn: as of this timestamp")->check(WholeNumberFrom(1));
      command->add_flag("--expired", arguments_.expired, "Also values that have expired");
      AddKeyOptions(*command);
    }
  }

  void AddVersionCommands() {
    CLI::App& versions =
        Add("versions", "The lock and all versions of a transactional key", OnAnyDirectory(IfStore<PrintVersions>));
    versions.add_option("key", arguments_.key)->required();
    AddLimit(versions);
    AddKeyOptions(versions);
    CLI::App& locks =
        Add("locks", "Locks of transactions; without options, in all keyspaces", OnAnyDirectory(IfStore<PrintLocks>));
    AddRange(locks);
    AddKeyOptions(locks);
  }

  CLI::App& Add(const char* name, const char* help, const Subcommand& run) {
    CLI::App& command = *inspect_.add_subcommand(name, help);
    AddOutput(command);
    cli::AddKeyFlags(command, invocation_->key_source);
    command.callback([invocation = invocation_, name, run] {
      invocation->name = name;
      invocation->run = run;
    });
    return command;
  }

  void AddOutput(CLI::App& command) {
    const auto choose = [&json = arguments_.json](const std::string& format) { json = format == "json"; };
    command.add_option_function<std::string>("-o,--output", choose, "table or json")
        ->check(CLI::IsMember({"table", "json"}));
  }

  void AddLimit(CLI::App& command) {
    command.add_option("--limit", arguments_.limit, "Maximum number (default: all)")->check(WholeNumberFrom(1));
  }

  void AddRange(CLI::App& command) {
    command.add_option("--start", arguments_.start, "First key");
    command.add_option("--end", arguments_.end, "End key (exclusive)");
    command.add_option("--prefix", arguments_.prefix, "Only keys that begin with this")->excludes("--start", "--end");
    AddLimit(command);
  }

  void AddKeyOptions(CLI::App& command) {
    command.add_option("--keyspace", arguments_.keyspace, "Its name or number (default: DEFAULT)");
    command.add_flag("--base64", arguments_.base64, "Keys on the command line are base64");
  }

  CLI::App& inspect_;
  const std::shared_ptr<Invocation> invocation_;
  InspectArguments& arguments_;
};

}  // namespace

void AddInspectCommand(CLI::App& app, cli::Action& action) {
  const auto invocation = std::make_shared<Invocation>();
  invocation->run = OnAnyDirectory(PrintStats);
  CLI::App* inspect = app.add_subcommand("inspect", "Read, verify or compact the data directory of a stopped store");
  inspect->add_option("DIR", invocation->arguments.directory, "The data directory of a store or an embedded database")
      ->required();
  inspect->require_subcommand(0, 1);
  InspectParser(*inspect, invocation).AddAll();
  inspect->footer("DIR comes first: `orrery inspect DIR scan --help`. See docs/operate/inspect.md.");
  inspect->callback([invocation, &action] { action = [invocation] { return RunInvocation(*invocation); }; });
}

}  // namespace orrery::inspect
