#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <memory>
#include <nlohmann/json.hpp>

#include "cli/backup/commands.h"
#include "cli/backup/ingest.h"
#include "cli/backup/reporting.h"
#include "cli/common/checks.h"
#include "cli/common/commands.h"
#include "cli/common/exit_code.h"
#include "cli/common/input_file.h"
#include "cli/common/json_bytes.h"
#include "cli/common/moment.h"
#include "cli/common/output.h"
#include "cli/common/output_file.h"
#include "cli/common/session.h"
#include "cli/common/session_transactions.h"
#include "cli/kv/answers.h"
#include "cli/kv/load.h"
#include "cli/kv/scan.h"
#include "cli/kv/shell.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery::cli {
namespace {

/// `check` with a message of our own: CLI11's prints the largest double in full.
CLI::Validator Explained(const CLI::Validator& check, const std::string& wanted) {
  const auto explain = [check, wanted](const std::string& word) {
    return check(word).empty() ? std::string() : "\"" + word + "\" is not " + wanted;
  };
  return CLI::Validator(explain, "");
}

/// Everything the kv commands take; one object lives as long as the parser.
struct KvArguments {
  SessionOptions session;
  std::string key;
  std::string value;
  std::string expected;
  bool absent = false;
  bool remove = false;
  std::string start;
  std::string end;
  std::string prefix;
  std::optional<uint64_t> limit;
  bool reverse = false;
  bool keys_only = false;
  bool base64 = false;
  bool all = false;
  bool transactional = false;
  std::string at;
  uint64_t ttl_s = 0;
  std::string file;  ///< Of a value.
  LoadOptions load;
  bool ingests = false;
  IngestOptions ingest;
};

/// Keys and values as bytes, whichever way they stand on the command line.
Status DecodeArguments(KvArguments& arguments) {
  if (!arguments.base64) return Status::Ok();
  for (std::string* word :
       {&arguments.key, &arguments.value, &arguments.expected, &arguments.start, &arguments.end, &arguments.prefix}) {
    ORRERY_ASSIGN_OR_RETURN(*word, DecodeBase64(*word));
  }
  return Status::Ok();
}

/// Runs `read` in a transaction that writes nothing. `at`: when it begins; empty: now.
template <class Read>
auto InTransaction(Session& session, const std::string& at, Read read) -> decltype(read(std::declval<Transaction&>())) {
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<SessionTransactions> transactions, SessionTransactions::Open(session));
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, transactions->client().Now(session.deadline()));
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, at.empty() ? now : ParseMoment(at, PhysicalMs(now)));
  if (start > now) return Status(StatusCode::kInvalidArgument, "--at lies in the future: it is " + IsoText(now));
  return read(*transactions->client().BeginAt(start));
}

void AddTransactionalFlags(CLI::App& command, KvArguments& arguments, const char* help) {
  command.add_option("--at", arguments.at, std::string("With --txn: as of a recent time, ") + kMomentHelp)
      ->type_name("TIME")
      ->check(NotEmptyCheck())
      ->needs(command.add_flag("--txn", arguments.transactional, help));
}

Status Get(Session& session, const KvArguments& arguments) {
  const auto get = [&](auto& source) { return source.Get(arguments.key, session.deadline()); };
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> value,
                          arguments.transactional ? InTransaction(session, arguments.at, get) : get(session.kv));
  if (arguments.session.json) {
    Print("{}\n", ValueJson(arguments.key, value).dump());
  } else if (value && !arguments.file.empty()) {
    ORRERY_RETURN_IF_ERROR(WriteOutputFile(arguments.file, *value, SourceOf(session)));
  } else if (value) {
    Print("{}\n", *value);
  }
  return value ? Status::Ok() : Status(StatusCode::kNotFound, "key " + Printable(arguments.key) + " is absent");
}

Status Put(Session& session, const KvArguments& arguments) {
  Bytes value = arguments.value;
  if (!arguments.file.empty()) {
    ORRERY_ASSIGN_OR_RETURN(value, ReadInputFile(arguments.file));
  }
  return session.kv.Put(arguments.key, std::move(value), session.deadline(), arguments.ttl_s);
}

Status Swap(Session& session, const KvArguments& arguments) {
  const auto expected = arguments.absent ? std::optional<Bytes>() : std::optional<Bytes>(arguments.expected);
  const auto desired = arguments.remove ? std::optional<Bytes>() : std::optional<Bytes>(arguments.value);
  ORRERY_ASSIGN_OR_RETURN(
      const KvClient::SwapOutcome outcome,
      session.kv.CompareAndSwap(arguments.key, expected, desired, session.deadline(), arguments.ttl_s));
  if (arguments.session.json) Print("{}\n", SwapJson(outcome).dump());
  if (outcome.swapped) return Status::Ok();
  return Status(StatusCode::kNotFound, outcome.current ? "not swapped: the value is " + Printable(*outcome.current)
                                                       : "not swapped: the key is absent");
}

ScanRequest RangeOf(const KvArguments& arguments) {
  ScanRequest range = PrefixRange(arguments.prefix);
  if (!arguments.start.empty()) range.start = arguments.start;
  if (!arguments.end.empty()) range.end = arguments.end;
  range.reverse = arguments.reverse;
  range.keys_only = arguments.keys_only;
  return range;
}

Status Ttl(Session& session, const KvArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(const TimeToLive ttl, session.kv.GetTtl(arguments.key, session.deadline()));
  if (arguments.session.json) {
    Print("{}\n", TtlJson(arguments.key, ttl).dump());
  } else if (ttl.found) {
    Print("{}\n", DescribeTtl(ttl));
  }
  return ttl.found ? Status::Ok() : Status(StatusCode::kNotFound, "key " + Printable(arguments.key) + " is absent");
}

/// To delete everything has to be asked for.
Status DeleteRange(Session& session, const KvArguments& arguments) {
  const ScanRequest range = RangeOf(arguments);
  return session.kv.DeleteRangeInSteps(range.start, range.end, StepDeadlines(session, "deleting, requests done:"));
}

Status Checksum(Session& session, const KvArguments& arguments) {
  const ScanRequest range = RangeOf(arguments);
  ORRERY_ASSIGN_OR_RETURN(
      const RangeChecksum sum,
      session.kv.ChecksumInSteps(range.start, range.end, StepDeadlines(session, "reading, regions done:")));
  PrintChecksum(session, sum);
  return Status::Ok();
}

Status PrintPair(const KeyValue& pair, const KvArguments& arguments) {
  if (arguments.session.json) {
    Print("{}\n", PairJson(pair, !arguments.keys_only).dump());
  } else if (arguments.keys_only) {
    Print("{}\n", Printable(pair.key, SIZE_MAX));
  } else {
    Print("{}\t{}\n", Printable(pair.key, SIZE_MAX), Printable(pair.value, 200));
  }
  return OutputStatus();
}

Status Scan(Session& session, const KvArguments& arguments) {
  const auto scan = [&](Transaction* transaction) {
    return ScanRange(
        session, RangeOf(arguments), arguments.limit, [&](const KeyValue& pair) { return PrintPair(pair, arguments); },
        transaction);
  };
  ORRERY_ASSIGN_OR_RETURN(const bool more,
                          arguments.transactional
                              ? InTransaction(session, arguments.at, [&](Transaction& own) { return scan(&own); })
                              : scan(nullptr));
  if (more && arguments.session.json) Print("{}\n", nlohmann::json({{"more", true}}).dump());
  if (more) Print(stderr, "(more; raise --limit)\n");
  return Status::Ok();
}

using Arguments = std::shared_ptr<KvArguments>;

template <class Function>
CLI::App* AddCommand(CLI::App& kv, const Arguments& arguments, Action& action, const char* name, const char* help,
                     Function function) {
  CLI::App* command = kv.add_subcommand(name, help);
  AddSessionOptions(*command, arguments->session);
  command->add_option("--keyspace", arguments->session.keyspace, "Name of the keyspace (default: DEFAULT)")
      ->type_name("NAME")
      ->check(NotEmptyCheck());
  command->callback([arguments, &action, function] {
    action = [arguments, function] {
      return RunSession(arguments->session, [&](Session& session) {
        ORRERY_RETURN_IF_ERROR(DecodeArguments(*arguments));
        if (LoadOptions& load = arguments->load; !load.path.empty() && !load.has_format) {
          load.format.name = FormatOfFile(load.path, load.format, session.runtime.scheduler);
        }
        return function(session, *arguments);
      });
    };
  });
  return command;
}

template <class Function>
CLI::App* AddWrite(CLI::App& kv, const Arguments& arguments, Action& action, const char* name, const char* help,
                   Function function) {
  return AddCommand(kv, arguments, action, name, help, function)->preparse_callback([arguments](size_t) {
    arguments->session.writes = true;
  });
}

void AddRangeOptions(CLI::App& command, KvArguments& arguments) {
  command.add_option("--start", arguments.start, "First key");
  command.add_option("--end", arguments.end, "End key (exclusive)");
  command.add_option("--prefix", arguments.prefix, "Only keys that begin with this")->excludes("--start", "--end");
}

void AddTtlOption(CLI::App& command, KvArguments& arguments) {
  command.add_option("--ttl", arguments.ttl_s, "TTL in seconds (default: none)")
      ->check(CLI::Range(uint64_t{1}, UINT64_MAX));
}

void AddScanOptions(CLI::App& scan, KvArguments& arguments) {
  AddRangeOptions(scan, arguments);
  scan.add_option("--limit", arguments.limit, "Maximum number of pairs (default: all)")
      ->check(Explained(CLI::PositiveNumber, "a number above 0"));
  scan.add_flag("--reverse", arguments.reverse, "In reverse order");
  AddTransactionalFlags(scan, arguments, "Read transactional keys, all as of one moment");
  scan.add_flag("--keys-only", arguments.keys_only, "Omit the values");
}

void AddLoadOptions(CLI::App& command, LoadOptions& load) {
  command.add_option("file", load.path, "Input file, - for standard input")->required();
  command
      .add_option("--format", load.format.name,
                  "paragraphs (Debian control style), tsv (key TAB value), csv or json (as `kv scan -o json` prints); "
                  "default: paragraphs, or by the file's extension if that fails")
      ->check(CLI::IsMember({"paragraphs", "tsv", "csv", "json"}))
      ->each([&load](const std::string&) { load.has_format = true; });
  command
      .add_option("--delimiter", load.format.delimiter,
                  "csv: the character between fields; default: as in the first line")
      ->check([](const std::string& word) {
        return word.size() == 1 && word != "\"" ? "" : "must be one character other than a double quote";
      });
  command.add_option("--key-field", load.format.key_field, "paragraphs: the field that is the key")
      ->capture_default_str();
  command.add_option("--prefix", load.format.prefix, "Prefix for every key");
  command.add_option("--skip-lines", load.format.skip_lines, "Number of leading lines to skip, such as a header")
      ->check(Explained(CLI::NonNegativeNumber, "a number from 0 on"));
  command.add_flag("--quoted", load.format.quoted, "tsv: fields may be in double quotes, as spreadsheets write them");
  command.add_flag("--trim", load.format.trim, "tsv, csv: trim whitespace around keys and values");
  command.add_option("--concurrency", load.concurrency, "Concurrent requests")
      ->check(CLI::Range(1, 4096))
      ->capture_default_str();
}

void AddLoadCommand(CLI::App& kv, const Arguments& arguments, Action& action) {
  CLI::App* load = AddWrite(kv, arguments, action, "load", "Write every record of a file",
                            [](Session& session, const KvArguments& a) {
                              return a.ingests ? IngestFile(session, a.load, a.ingest) : LoadFile(session, a.load);
                            });
  AddLoadOptions(*load, arguments->load);
  CLI::Option* ingest =
      load->add_flag("--ingest", arguments->ingests,
                     "Sort the records and write them in bulk, all or none; their key range must be empty");
  AddRateFlag(*load, "--rate", arguments->ingest.job.bytes_per_second)->needs(ingest);
  load->add_option("--temp-dir", arguments->ingest.temp_directory, "Where to sort (default: TMPDIR, else /tmp)")
      ->type_name("DIR")
      ->needs(ingest);
  load->parse_complete_callback([arguments, load] {
    if (arguments->ingests && load->count("--timeout") == 0) arguments->session.timeout_seconds = kJobTimeoutSeconds;
  });
}

/// What is about one key.
void AddKeyCommands(CLI::App& kv, const Arguments& arguments, Action& action) {
  CLI::App* get = AddCommand(kv, arguments, action, "get", "Print the value of a key", Get);
  get->add_option("key", arguments->key)->required();
  AddTransactionalFlags(*get, *arguments, "Read a transactional key");
  get->add_option("--file", arguments->file, "Write the value to this file, verbatim");

  CLI::App* ttl = AddCommand(kv, arguments, action, "ttl", "Print a key's remaining TTL in seconds", Ttl);
  ttl->add_option("key", arguments->key)->required();

  CLI::App* put = AddWrite(kv, arguments, action, "put", "Set a key", Put);
  put->add_option("key", arguments->key)->required();
  CLI::Option* value = put->add_option("value", arguments->value);
  CLI::Option* file = put->add_option("--file", arguments->file, "Read the value from this file, verbatim");
  file->excludes(value);
  put->parse_complete_callback([=] {
    if (value->empty() && file->empty()) throw CLI::RequiredError("value or --file");
  });
  AddTtlOption(*put, *arguments);

  CLI::App* del = AddWrite(kv, arguments, action, "del", "Remove a key", [](Session& session, const KvArguments& a) {
    return session.kv.Delete(a.key, session.deadline());
  });
  del->add_option("key", arguments->key)->required();
}

/// What is about all keys of a range.
void AddRangeCommands(CLI::App& kv, const Arguments& arguments, Action& action) {
  AddScanOptions(*AddCommand(kv, arguments, action, "scan", "List keys in order", Scan), *arguments);

  AddRangeOptions(*AddCommand(kv, arguments, action, "checksum",
                              "Print the XOR of the CRCs of all pairs; does not detect swapped values", Checksum),
                  *arguments);

  CLI::App* remove = AddWrite(kv, arguments, action, "delete-range", "Remove all keys of a range", DeleteRange);
  AddRangeOptions(*remove, *arguments);
  remove->add_flag("--all", arguments->all, "Remove every key")->excludes("--start", "--end", "--prefix");
  remove->parse_complete_callback([arguments] {
    const bool whole = arguments->start.empty() && arguments->end.empty() && arguments->prefix.empty();
    if (whole && !arguments->all) throw CLI::RequiredError("--prefix, --start, --end or --all");
  });
}

}  // namespace

void AddKvCommands(CLI::App& app, Action& action) {
  CLI::App* kv = app.add_subcommand("kv", "Read and write keys");
  kv->require_subcommand(1);
  const auto arguments = std::make_shared<KvArguments>();

  AddKeyCommands(*kv, arguments, action);
  CLI::App* cas = AddWrite(*kv, arguments, action, "cas", "Set a key if it holds an expected value", Swap);
  cas->add_option("key", arguments->key)->required();
  CLI::Option* value = cas->add_option("value", arguments->value, "New value");
  CLI::Option* remove = cas->add_flag("--remove", arguments->remove, "Remove it instead of setting it");
  remove->excludes(value);
  CLI::Option* expected = cas->add_option("--expect", arguments->expected, "The value it must hold now");
  CLI::Option* absent = cas->add_flag("--expect-absent", arguments->absent, "It must be absent now");
  absent->excludes(expected);
  cas->parse_complete_callback([=] {
    if (expected->empty() && absent->empty()) throw CLI::RequiredError("--expect or --expect-absent");
    if (value->empty() && remove->empty()) throw CLI::RequiredError("value or --remove");
  });

  AddTtlOption(*cas, *arguments);

  AddRangeCommands(*kv, arguments, action);
  for (CLI::App* command : kv->get_subcommands({})) {
    command->add_flag("--base64", arguments->base64, "Keys and values on the command line are base64");
  }

  AddLoadCommand(*kv, arguments, action);
  AddLoadOptions(*AddCommand(*kv, arguments, action, "verify", "Read every record of a file back and compare",
                             [](Session& session, const KvArguments& a) { return VerifyFile(session, a.load); }),
                 arguments->load);
  AddCommand(*kv, arguments, action, "shell", "Read commands from standard input",
             [](Session& session, const KvArguments&) { return RunShell(session); })
      ->preparse_callback(
          [arguments](size_t) { arguments->session.writes = arguments->session.is_interactive = true; });
}

}  // namespace orrery::cli
