#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include "api/access/access_denied.h"
#include "cli/common/commands.h"
#include "cli/common/exit_code.h"
#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/output_file.h"
#include "cli/common/progress.h"
#include "cli/common/session.h"
#include "cli/common/session_transactions.h"
#include "cli/common/table.h"
#include "cli/ctl/upgrade_control.h"
#include "cli/kv/records.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task_group.h"
#include "runtime/runtime.h"
#include "server/redis/cluster/door_name.h"
#include "server/store_config.h"
#include "workloads/redis/redis_workload.h"
#include "workloads/txn/index_workload.h"
#include "workloads/workload.h"

namespace orrery::cli {
namespace {

struct WorkloadArguments {
  SessionOptions session;
  std::string name;
  WorkloadOptions options;
  double seconds = 10;
  std::string records_path;
  std::string history_path;
};

/// `transactions` may be null.
void Equip(WorkloadClient& client, Session& session, SessionTransactions* transactions) {
  client.rpc = &session.rpc;
  if (transactions == nullptr) return;
  client.pd = &transactions->pd();
  client.transactions = &transactions->client();
}

/// Every client in a fiber of its own, with a session of its own for raw writes. `transactions` may be null.
void RunClients(Session& session, Workload& workload, SessionTransactions* transactions,
                const WorkloadArguments& arguments) {
  const Instant end = session.runtime.clock.Now() + Duration(static_cast<int64_t>(arguments.seconds * 1e9));
  Progress progress(arguments.name, 0);
  TaskGroup clients(session.runtime.domain, "client", arguments.options.clients);
  for (uint32_t i = 0; i < arguments.options.clients; ++i) {
    clients.Spawn({"client", i}, [&, i] {
      KvClient kv(session.runtime, session.rpc, session.client_options());
      WorkloadClient client{session.runtime, kv, i, session.runtime.random.Split("workload").Split(i)};
      Equip(client, session, transactions);
      while (session.runtime.clock.Now() < end) {
        workload.Step(client);
        progress.Update(workload.stats().total(), session.runtime.clock.Now());
      }
    });
  }
  clients.JoinAll();
}

Status WriteHistory(const std::string& text, const std::string& path, DataSource source) {
  return path.empty() ? Status::Ok() : WriteOutputFile(path, text, source);
}

std::string_view VerdictName(LawReport::Verdict verdict) {
  switch (verdict) {
    case LawReport::Verdict::kHolds: return "held";
    case LawReport::Verdict::kBroken: return "broken";
    case LawReport::Verdict::kUndecided: return "undecided";
  }
  return "unrecognised";
}

void PrintReport(const Workload& workload, const LawReport& report, const std::string& prefix, bool json) {
  const WorkloadStats& stats = workload.stats();
  if (json) {
    Print("{}\n", DumpJson({{"workload", std::string(workload.name())},
                            {"verdict", std::string(VerdictName(report.verdict))},
                            {"law", report.law},
                            {"words", report.words},
                            {"keys_under", prefix},
                            {"acknowledged", stats.acknowledged},
                            {"refused", stats.refused},
                            {"failed", stats.failed},
                            {"unknown", stats.unknown}}));
    return;
  }
  Print("{}: the invariant {}: {}\n", workload.name(), VerdictName(report.verdict), workload.law());
  Print("{} acknowledged, {} failed, {} unknown, {} refused; its keys stay under {}\n", stats.acknowledged,
        stats.failed, stats.unknown, stats.refused, prefix);
  if (!report.words.empty()) Print("{}{}\n", report.law.empty() ? "" : report.law + ": ", report.words);
}

/// Keys that no other run has used or uses.
std::string FreshPrefix(Runtime& runtime) {
  Random draw = runtime.random.Split("workload-keys");
  return fmt::format("orrery-workload/{:016x}/", draw.NextU64());
}

/// The workload, with the records of a file where one is given.
Result<std::unique_ptr<Workload>> MakeNamed(Session& session, const WorkloadArguments& arguments,
                                            const WorkloadOptions& options) {
  if (arguments.records_path.empty()) return MakeWorkload(arguments.name, options);
  if (arguments.name != IndexWorkload::kName) {
    return Status(StatusCode::kInvalidArgument, "--records: only the workload index takes any");
  }
  ORRERY_RETURN_IF_ERROR(options.Validate());
  ORRERY_ASSIGN_OR_RETURN(TextInput input, TextInput::Open(arguments.records_path, session.runtime.scheduler));
  const RecordFormat format;
  RecordReader reader(input, format);
  std::map<Bytes, Bytes> paragraphs;
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(std::optional<Record> record, reader.Next());
    if (!record) break;
    paragraphs[std::move(record->key)] = std::move(record->value);
  }
  if (paragraphs.empty()) return Status(StatusCode::kInvalidArgument, arguments.records_path + " holds no records");
  std::vector<Bytes> records;
  for (auto& [name, paragraph] : paragraphs) records.push_back(std::move(paragraph));
  return std::unique_ptr<Workload>(std::make_unique<IndexWorkload>(options, std::move(records)));
}

/// Its clients find a door for Redis at any store.
Status ServeRedis(const ClusterConfig& cluster, RedisWorkload& workload) {
  std::vector<std::string> addresses;
  for (const ClusterStore& store : cluster.stores) {
    const auto door = store.doors.find(kRedisDoor);
    if (door != store.doors.end()) addresses.push_back(door->second);
  }
  if (addresses.empty()) return Status(StatusCode::kInvalidArgument, "no store has a redis_address");
  workload.ServedAt(std::move(addresses));
  return Status::Ok();
}

/// What was recorded is judged and kept even if the final state could not be read.
Status RunWorkload(Session& session, const WorkloadArguments& arguments, int& exit_code) {
  WorkloadOptions options = arguments.options;
  options.key_prefix = FreshPrefix(session.runtime);
  options.operation_timeout = session.timeout;
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Workload> workload, MakeNamed(session, arguments, options));
  if (workload->needs_simulator()) {
    return Status(StatusCode::kInvalidArgument, "the workload " + arguments.name + " runs only in orrery-sim");
  }
  if (arguments.name == RedisWorkload::kName) {
    ORRERY_RETURN_IF_ERROR(ServeRedis(session.cluster, static_cast<RedisWorkload&>(*workload)));
    if (!IsKnownFinalized(session, Deadline::After(session.runtime.clock.Now(), seconds(2)))) {
      Print(stderr, "the upgrade is not known to be finalized: only commands that earlier releases have are sent\n");
      static_cast<RedisWorkload&>(*workload).KeepToEarlierRelease();
    }
  }
  std::unique_ptr<SessionTransactions> transactions;
  if (workload->needs_placement()) {
    ORRERY_ASSIGN_OR_RETURN(transactions, SessionTransactions::Open(session));
  }
  // A path that cannot be written is reported before the work.
  ORRERY_RETURN_IF_ERROR(WriteHistory("", arguments.history_path, DataSource::kPlain));
  RunClients(session, *workload, transactions.get(), arguments);
  WorkloadClient finisher{session.runtime, session.kv, 0, session.runtime.random.Split("finish")};
  Equip(finisher, session, transactions.get());
  const Status finished = workload->Finish(finisher, session.deadline());
  const DataSource source = arguments.history_path.empty() ? DataSource::kPlain : SourceOf(session);
  ORRERY_RETURN_IF_ERROR(WriteHistory(workload->HistoryText(), arguments.history_path, source));
  if (IsAccessDenied(finished)) return finished;  // The checkers would take the refusals for violations.
  const LawReport report = workload->Judge();
  if (report.verdict != LawReport::Verdict::kBroken) ORRERY_RETURN_IF_ERROR(finished);
  PrintReport(*workload, report, options.key_prefix, arguments.session.json);
  if (report.verdict == LawReport::Verdict::kBroken) exit_code = kExitLawBroken;
  if (report.verdict == LawReport::Verdict::kUndecided) exit_code = kExitUndecided;
  return Status::Ok();
}

int RunWorkloadCommand(const WorkloadArguments& arguments) {
  int verdict_code = kExitOk;
  const int code =
      RunSession(arguments.session, [&](Session& session) { return RunWorkload(session, arguments, verdict_code); });
  return code == kExitOk ? verdict_code : code;
}

int ListWorkloads() {
  Table table({"workload", "invariant"});
  for (const WorkloadInfo& info : AllWorkloads()) table.Add({std::string(info.name), std::string(info.law)});
  Print("{}", table.ToString());
  return kExitOk;
}

}  // namespace

void AddWorkloadCommands(CLI::App& app, Action& action) {
  CLI::App* workload = app.add_subcommand("workload", "Check an invariant against a real cluster");
  workload->require_subcommand(1);
  workload->add_subcommand("list", "List the workloads and their invariants")->callback([&action] {
    action = ListWorkloads;
  });

  const auto arguments = std::make_shared<WorkloadArguments>();
  CLI::App* run =
      workload->add_subcommand("run", "Run one workload and check its invariant; writes under its own keys");
  AddSessionOptions(*run, arguments->session);
  run->add_option("name", arguments->name, "One of `workload list`")->required();
  run->add_option("--seconds", arguments->seconds, "Duration in seconds")
      ->check(CLI::Range(0.1, 86400.0))
      ->capture_default_str();
  run->add_flag("--grpc", arguments->session.grpc, "Use TiKV's protocol; needs tikv_address and pd_v2_address");
  run->add_option("--clients", arguments->options.clients, "Concurrent clients")->capture_default_str();
  run->add_option("--keys", arguments->options.keys, "Registers, counters or groups")->capture_default_str();
  run->add_option("--value-bytes", arguments->options.value_bytes, "Size of values")->capture_default_str();
  run->add_option(
      "--records", arguments->records_path,
      "index: file of records to import, in paragraphs as `apt-cache dumpavail` prints them, instead of made-up ones");
  run->add_option("--history", arguments->history_path, "Write the history to this file, as JSON lines");
  run->callback([arguments, &action] { action = [arguments] { return RunWorkloadCommand(*arguments); }; });
}

}  // namespace orrery::cli
