#include <sys/resource.h>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>
#include <thread>

#include "cli/backup/commands.h"
#include "cli/backup/embedded_commands.h"
#include "cli/backup/history_commands.h"
#include "cli/backup/location_checks.h"
#include "cli/backup/location_flags.h"
#include "cli/backup/reporting.h"
#include "cli/common/checks.h"
#include "cli/common/cluster_file.h"
#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/output_file.h"
#include "cli/common/table.h"
#include "cli/feed/watch_command.h"
#include "client/backup/create.h"
#include "client/backup/stores/location.h"
#include "client/backup/verify.h"
#include "runtime/base/escape.h"
#include "runtime/base/metrics.h"
#include "runtime/base/random.h"
#include "runtime/base/utc_text.h"
#include "server/store_config.h"

namespace orrery::cli {
namespace {

using backup::Manifest;
using backup::OffLoop;
using backup::Repository;

constexpr int kLowestPriority = 19;
constexpr Duration kCompressionPause = microseconds(500);

struct BackupArguments {
  SessionOptions session = {.timeout_seconds = kJobTimeoutSeconds};
  backup::LocationOptions location;
  backup::JobOptions job;
  backup::BackupChoice choice;
  std::string id;
  std::string keyspace;
  std::string embedded;
  std::string raw = "consistent";
  uint32_t hold_seconds = 600;
  uint32_t follow_hold_seconds = 3600;
  double interval_seconds = 5;
  uint32_t full_every_seconds = 0;
  bool follows = false;
  bool prunes = false;
  bool all = false;
  uint32_t keep = 1;
  uint32_t keep_days = 0;
  bool dry_run = false;
  bool metrics = false;
};
using BackupArgumentsPtr = std::shared_ptr<BackupArguments>;

const char* KindText(const Manifest& manifest) {
  return manifest.parent.empty() ? "full" : "incremental";
}

nlohmann::json BackupJson(const Manifest& manifest, bool finished) {
  const backup::BackupSizes sizes = backup::SizesOf(manifest);
  nlohmann::json keyspaces = nlohmann::json::array();
  for (const auto& [id, name] : manifest.keyspaces) keyspaces.push_back(name);
  return {{"id", manifest.id},
          {"state", finished ? "finished" : "unfinished"},
          {"kind", KindText(manifest)},
          {"source_kind", manifest.kind == backup::SourceKind::kCluster ? "cluster" : "embedded"},
          {"source", manifest.source},
          {"history", fmt::format("{:016x}", manifest.history)},
          {"parent", manifest.parent.empty() ? nlohmann::json() : nlohmann::json(manifest.parent)},
          {"needs", manifest.Needs()},
          {"taken_ms", manifest.taken_ms},
          {"timestamp", manifest.at.value()},
          {"raw", manifest.raw_per_key ? "per-key" : "consistent"},
          {"keyspaces", keyspaces},
          {"rows", sizes.rows},
          {"bytes", sizes.bytes},
          {"stored_bytes", sizes.added_bytes}};
}

void PrintCreated(const Manifest& manifest, double seconds, bool json) {
  if (json) return Print("{}\n", DumpJson(BackupJson(manifest, true)));
  const backup::BackupSizes sizes = backup::SizesOf(manifest);
  Print("backup {} of {}: {}, as of {}; {} rows, {}; stored {} in {:.1f} s\n", manifest.id, manifest.Subject(),
        KindText(manifest), UtcText(manifest.taken_ms), sizes.rows, SizeText(sizes.bytes), SizeText(sizes.added_bytes),
        seconds);
}

/// `backup create` and `backup follow`.
Status BackUpCluster(Session& session, backup::Cluster& cluster, const BackupArguments& arguments) {
  if (arguments.follows && cluster.pd() == nullptr) {
    return {StatusCode::kInvalidArgument, kNoFeedWithoutDriver};
  }
  std::optional<Keyspace> keyspace;
  if (!arguments.keyspace.empty()) {
    ORRERY_ASSIGN_OR_RETURN(const auto names, cluster.Keyspaces());
    ORRERY_ASSIGN_OR_RETURN(keyspace, FindKeyspace(names, arguments.keyspace, "the cluster"));
  }
  backup::LocationOptions location = WithKeysOf(session.cluster, arguments.location);
  location.allows_plain = arguments.location.keys.empty() && session.cluster.allows_plain;
  const backup::LocationUse use = arguments.follows ? backup::LocationUse::kAppend : backup::LocationUse::kWrite;
  ORRERY_ASSIGN_OR_RETURN(const auto store,
                          OffLoop(session.runtime, [&] { return backup::OpenLocation(location, use); }));
  if (!store->is_encrypted() && SourceOf(session) == DataSource::kEncrypted) WarnOfPlainCopy(store->Describe());
  const auto lock = [&] {
    return OffLoop(session.runtime, [&] { return backup::OpenBareLocation(location, backup::LocationUse::kWrite); });
  };
  // A low priority counts only within a session or control group. Beside the stores' own, one burst of compression
  // would keep them from a processor for as long as it lasts.
  const auto give_way = [is_limited = arguments.job.bytes_per_second != 0] {
    if (is_limited) std::this_thread::sleep_for(kCompressionPause);
  };
  Repository repository(*store, give_way);
  backup::CreateOptions options{.job = arguments.job,
                                .choice = arguments.choice,
                                .source = ToString(session.cluster.cluster),
                                .scope = backup::ScopeOf(keyspace, cluster.pd() != nullptr),
                                .with_access = !keyspace,
                                .raw_per_key = arguments.raw == "per-key",
                                .hold = seconds(arguments.hold_seconds)};
  if (arguments.follows) {
    options.hold = std::min<Duration>(options.hold, seconds(arguments.follow_hold_seconds));
    const std::function<Status()> prune = [&]() -> Status {
      ORRERY_ASSIGN_OR_RETURN(
          const std::vector<std::string> ids,
          PruneWithChanges(session.runtime, repository, arguments.keep, arguments.keep_days, false));
      for (const std::string& id : ids) Print(stderr, "removed backup {}\n", id);
      return Status::Ok();
    };
    return FollowUntilStopped(cluster, repository,
                              {.base = options,
                               .scope = {.keyspace = keyspace},
                               .keyspace = arguments.keyspace,
                               .interval = milliseconds(static_cast<int64_t>(arguments.interval_seconds * 1000)),
                               .hold = seconds(arguments.follow_hold_seconds),
                               .full_every = seconds(arguments.full_every_seconds),
                               .prune = arguments.prunes ? prune : nullptr,
                               .lock_location = lock},
                              session.json);
  }
  JobDisplay display(session.runtime, options.job);
  options.notice = [&display](const std::string& text) { display.Notice(text); };
  const StopHint hint("the same command resumes the backup");
  ORRERY_ASSIGN_OR_RETURN(const Manifest manifest, backup::CreateBackup(cluster, repository, options));
  PrintCreated(manifest, display.End(), session.json);
  return Status::Ok();
}

/// For Prometheus: of each subject, when the source had the state of its newest finished backup.
void PrintBackupMetrics(const std::map<std::string, uint64_t>& newest_ms, const std::vector<backup::History>& histories,
                        const std::string& location) {
  MetricsText text;
  text.Gauge("orrery_backup_newest_timestamp_seconds", "The time of the data in the newest finished backup.");
  for (const auto& [subject, ms] : newest_ms) text.Add(ms / 1000, {{"location", location}, {"of", subject}});
  if (newest_ms.empty()) text.Add(0, {{"location", location}});
  if (!histories.empty())
    text.Gauge("orrery_backup_restorable_timestamp_seconds",
               "The latest time that can be restored from the stored changes.");
  // Earlier histories of a subject get no series, which would keep alerts firing.
  std::map<std::string, uint64_t> restorable_ms;
  for (const backup::History& history : histories) {
    const std::vector<backup::TimeSpan> spans = history.Restorable();
    uint64_t& latest = restorable_ms[history.subject];
    if (!spans.empty()) latest = std::max(latest, PhysicalMs(spans.back().last));
  }
  for (const auto& [subject, ms] : restorable_ms) text.Add(ms / 1000, {{"location", location}, {"of", subject}});
  Print("{}", std::move(text).Take());
}

/// The moments that `orrery restore --to` reaches from a backup.
nlohmann::json RestorableJson(const std::vector<backup::History>& histories, const std::string& id) {
  nlohmann::json spans = nlohmann::json::array();
  for (const backup::History& history : histories) {
    for (const backup::TimeSpan& span : backup::InWholeMilliseconds(history.Restorable(id))) {
      spans.push_back({{"from_ms", PhysicalMs(span.first)}, {"to_ms", PhysicalMs(span.last)}});
    }
  }
  return spans;
}

/// `labels`: of each backup, its subject and its history.
std::string RestorableText(const std::vector<backup::History>& histories, std::map<std::string, std::string> labels) {
  Table table({"restorable", "from", "to"});
  for (const backup::History& history : histories) {
    for (const backup::TimeSpan& span : backup::InWholeMilliseconds(history.Restorable())) {
      table.Add({labels[history.bases.back().id], backup::MomentText(span.first), backup::MomentText(span.last)});
    }
  }
  return histories.empty() ? "" : "\n" + table.ToString();
}

/// Of each backup: "cluster 7", or "cluster 7, history 5c01e9" if that subject has several. A history keeps its name
/// when backups are removed. `histories`: of each backup, its subject and its Manifest::HistoryKey.
std::map<std::string, std::string> LabelBackups(
    const std::map<std::string, std::pair<std::string, std::string>>& histories) {
  std::map<std::string, std::set<std::string>> keys;
  for (const auto& [id, history] : histories) keys[history.first].insert(history.second);
  std::map<std::string, std::string> labels;
  for (const auto& [id, history] : histories) {
    const auto& [subject, key] = history;
    labels[id] = keys[subject].size() == 1 ? subject : fmt::format("{}, history {:06x}", subject, Hash64(key) >> 40);
  }
  return labels;
}

/// A backup that cannot be read has a row too, and makes the command fail.
Status ListBackups(Runtime& runtime, Repository& repository, const BackupArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(const auto names, OffLoop(runtime, [&] { return repository.List(); }));
  nlohmann::json all = nlohmann::json::array();
  std::vector<std::vector<std::string>> rows;
  std::map<std::string, uint64_t> newest_ms;
  std::map<std::string, std::pair<std::string, std::string>> history_of;
  Result<std::vector<backup::History>> followed = LoadFollowed(runtime, repository);
  Status first_error = followed.status();
  const std::vector<backup::History> histories = followed.ok() ? *std::move(followed) : std::vector<backup::History>();
  for (const backup::BackupName& name : names) {
    const Result<Manifest> manifest = OffLoop(runtime, [&] { return repository.Load(name); });
    if (!manifest.ok()) {
      if (first_error.ok()) first_error = manifest.status();
      all.push_back({{"id", name.id}, {"state", "unreadable"}, {"error", manifest.status().ToString()}});
      rows.push_back({name.id, "unreadable", "", "", "", "", "", ""});
      continue;
    }
    const backup::BackupSizes sizes = backup::SizesOf(*manifest);
    if (name.finished) newest_ms[manifest->Subject()] = manifest->taken_ms;
    all.push_back(BackupJson(*manifest, name.finished));
    all.back()["restorable"] = RestorableJson(histories, name.id);
    history_of[name.id] = {manifest->Subject(), manifest->HistoryKey()};
    rows.push_back({name.id, name.finished ? KindText(*manifest) : "unfinished", "", UtcText(manifest->taken_ms),
                    std::to_string(sizes.rows), SizeText(sizes.bytes), SizeText(sizes.added_bytes), manifest->parent});
  }
  std::map<std::string, std::string> labels = LabelBackups(history_of);
  Table table({"backup", "kind", "of", "as of", "rows", "data", "stored", "parent"});
  for (std::vector<std::string>& row : rows) {
    row[2] = labels[row[0]];
    table.Add(std::move(row));
  }
  if (arguments.metrics) {
    PrintBackupMetrics(newest_ms, histories, repository.Describe());
  } else {
    Print("{}", arguments.session.json ? DumpJson(all) + "\n" : table.ToString() + RestorableText(histories, labels));
  }
  return first_error;
}

Status VerifyOne(Runtime& runtime, Repository& repository, const BackupArguments& arguments, const std::string& id) {
  Status one;
  ORRERY_ASSIGN_OR_RETURN(const Manifest manifest, OffLoop(runtime, [&] {
                            return id.empty() ? repository.LoadNewest(one) : repository.LoadFinished(id);
                          }));
  if (!one.ok()) Print(stderr, "orrery: warning: `orrery restore` will need --backup: {}\n", EscapeLine(one.message()));
  backup::JobOptions options = arguments.job;
  JobDisplay display(runtime, options);
  ORRERY_RETURN_IF_ERROR(backup::VerifyBackup(runtime, repository, manifest, options).Wrap("backup " + manifest.id));
  const double seconds = display.End();
  const backup::BackupSizes sizes = backup::SizesOf(manifest);
  if (arguments.session.json) {
    Print("{}\n", DumpJson(BackupJson(manifest, true)));
  } else {
    Print("backup {} is intact: read {} rows, {}, in {:.1f} s\n", manifest.id, sizes.rows, SizeText(sizes.bytes),
          seconds);
  }
  const Status changes = VerifyChangesOf(runtime, repository, manifest.id, arguments.job, arguments.session.json);
  return changes.ok() ? changes : changes.Wrap("the changes after backup " + manifest.id);
}

Status VerifyBackups(Runtime& runtime, Repository& repository, const BackupArguments& arguments) {
  if (!arguments.all) return VerifyOne(runtime, repository, arguments, arguments.id);
  ORRERY_ASSIGN_OR_RETURN(auto names, OffLoop(runtime, [&] { return repository.List(); }));
  std::erase_if(names, [](const backup::BackupName& name) { return !name.finished; });
  if (names.empty()) return VerifyOne(runtime, repository, arguments, "");
  Status first_error;
  size_t failed = 0;
  for (const backup::BackupName& name : names) {
    const Status verified = VerifyOne(runtime, repository, arguments, name.id);
    if (verified.ok()) continue;
    Print(stderr, "{}\n", EscapeLine(verified.ToString()));
    if (failed++ == 0) first_error = verified;
  }
  if (failed == 0) return Status::Ok();
  return {first_error.code(), first_error.reason(),
          fmt::format("{} of {} backups cannot be restored", failed, names.size())};
}

Status RemoveBackup(Runtime& runtime, Repository& repository, const BackupArguments& arguments) {
  const auto remove = [&] { return OffLoop(runtime, [&] { return repository.Remove(arguments.id); }); };
  ORRERY_RETURN_IF_ERROR(RemoveWithChanges(runtime, repository, remove));
  Print("{}\n", arguments.session.json ? DumpJson({{"removed", arguments.id}}) : "removed backup " + arguments.id);
  return Status::Ok();
}

Status PruneBackups(Runtime& runtime, Repository& repository, const BackupArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<std::string> ids, PruneWithChanges(runtime, repository, arguments.keep,
                                                                               arguments.keep_days, arguments.dry_run));
  if (arguments.session.json) {
    Print("{}\n", DumpJson({{"removed", ids}, {"dry_run", arguments.dry_run}}));
    return Status::Ok();
  }
  for (const std::string& id : ids) Print("{} backup {}\n", arguments.dry_run ? "would remove" : "removed", id);
  if (ids.empty()) Print("no backup has expired\n");
  return Status::Ok();
}

CLI::App* AddLocationCommand(CLI::App& noun, BackupArguments& arguments, const char* name, const char* help) {
  CLI::App* command = noun.add_subcommand(name, help);
  command->add_option("location", arguments.location.location, "A directory, or s3://BUCKET[/PREFIX]")->required();
  AddLocationFlags(*command, arguments.location);
  return command;
}

/// Without `needs_keys`, the keys are only those of the default cluster file, and a plain location also opens for a
/// user who cannot get them. Blocks.
Result<std::unique_ptr<backup::ObjectStore>> OpenExisting(const backup::LocationOptions& location,
                                                          backup::LocationUse use, bool needs_keys) {
  if (use != backup::LocationUse::kRead) {
    // Reading first: a mistyped directory is not created.
    ORRERY_RETURN_IF_ERROR(backup::OpenBareLocation(location, backup::LocationUse::kRead).status());
  }
  Result<std::unique_ptr<backup::ObjectStore>> opened = OpenSource(location, use);
  if (opened.ok() || needs_keys || location.keys.empty()) return opened;
  backup::LocationOptions keyless = location;
  keyless.keys = {};
  Result<std::unique_ptr<backup::ObjectStore>> plain = OpenSource(keyless, use);
  if (!plain.ok()) return opened;
  ORRERY_RETURN_IF_ERROR(CheckAuthenticated(**plain, location));
  return plain;
}

using LocalCommand = Status (*)(Runtime&, Repository&, const BackupArguments&);

/// A command that needs no cluster.
void RunLocally(CLI::App& command, const BackupArgumentsPtr& arguments, Action& action, backup::LocationUse use,
                LocalCommand function) {
  command
      .add_option_function<std::string>(
          "-o,--output", [arguments](const std::string& format) { arguments->session.json = format == "json"; },
          "table or json")
      ->check(CLI::IsMember({"table", "json"}));
  arguments->session.config_path = DefaultClusterFile();
  const CLI::Option* config =
      command.add_option("-c,--config", arguments->session.config_path,
                         "Take the master keys that this cluster file names (default: ORRERY_CONFIG)");
  AddAllowPlainFlag(command, arguments->location);
  command.callback([arguments, config, &action, use, function] {
    action = [arguments, config, use, function] {
      const bool needs_keys = !config->empty() || !arguments->location.keys.empty();
      // Earlier releases ignored the file, so it need not exist.
      arguments->location =
          WithKeysOf(LoadClusterFile(arguments->session.config_path).value_or({}), arguments->location);
      return RunWithoutCluster([&](Runtime& runtime) -> Status {
        ORRERY_ASSIGN_OR_RETURN(auto store,
                                OffLoop(runtime, [&] { return OpenExisting(arguments->location, use, needs_keys); }));
        Repository repository(*store);
        return function(runtime, repository, *arguments);
      });
    };
  });
}

CLI::App* AddClusterCommand(CLI::App& noun, const BackupArgumentsPtr& arguments, const char* name, const char* help) {
  CLI::App* command = AddLocationCommand(noun, *arguments, name, help);
  AddSessionOptions(*command, arguments->session);
  AddJobFlags(*command, arguments->job);
  command->add_option("--keyspace", arguments->keyspace, "Only this keyspace, without users, roles and etcd's keys")
      ->check(NotEmptyCheck());
  command
      ->add_option(
          "--raw", arguments->raw,
          "consistent pauses raw writes for a moment; per-key does not, so raw keys are not read from one snapshot")
      ->check(CLI::IsMember({"consistent", "per-key"}))
      ->capture_default_str();
  return command;
}

int RunOnCluster(const BackupArguments& arguments) {
  return RunSession(arguments.session, [&](Session& session) {
    return WithBackupCluster(session,
                             [&](backup::Cluster& cluster) { return BackUpCluster(session, cluster, arguments); });
  });
}

/// Returns the group of the options.
CLI::App* AddRetentionOptions(CLI::App& command, BackupArguments& arguments) {
  CLI::App* kept = command.add_option_group("What to keep");
  kept->add_option("--keep", arguments.keep, "So many of the newest backups")->check(CLI::Range(1, 1'000'000));
  kept->add_option("--keep-days", arguments.keep_days, "What restores the last so many days, and the newest backup")
      ->check(CLI::Range(1, 36500));
  return kept;
}

void AddFollow(CLI::App& noun, const BackupArgumentsPtr& arguments, Action& action) {
  CLI::App* follow =
      AddClusterCommand(noun, arguments, "follow", "Store a cluster's changes, for `orrery restore --to`");
  follow->add_option("--interval", arguments->interval_seconds, "Seconds between two writes to the location")
      ->check(CLI::Range(0.1, 600.0))
      ->capture_default_str();
  follow
      ->add_option("--hold", arguments->follow_hold_seconds,
                   "Seconds for which the cluster keeps changes while this is stopped")
      ->check(CLI::Range(10, 30 * 86400))
      ->capture_default_str();
  follow->add_option("--full-every", arguments->full_every_seconds, "Take a full backup every so many seconds")
      ->check(CLI::Range(1, 366 * 86400));
  const CLI::App* kept = AddRetentionOptions(*follow, *arguments);
  follow->callback([arguments, kept, &action] {
    arguments->prunes = kept->count_all() > 0;
    if (arguments->follow_hold_seconds < 2 * arguments->interval_seconds) {
      throw CLI::ValidationError("--hold", "must be at least twice --interval");
    }
    arguments->follows = true;
    arguments->session.runs_until_stopped = true;
    action = [arguments] { return RunOnCluster(*arguments); };
  });
}

void AddCreate(CLI::App& noun, const BackupArgumentsPtr& arguments, Action& action) {
  CLI::App* create = AddClusterCommand(noun, arguments, "create", "Back up a running cluster, or resume its backup");
  create->add_flag("--incremental", arguments->choice.incremental, "Store only what changed since the newest backup");
  create->add_option("--parent", arguments->choice.parent, "Store only what changed since this backup")
      ->type_name("ID")
      ->check(NotEmptyCheck());
  create->add_flag("--restart", arguments->choice.restart, "Begin a new backup instead of resuming an unfinished one");
  create
      ->add_option("--hold", arguments->hold_seconds,
                   "Seconds for which the cluster keeps an interrupted backup's state")
      ->check(CLI::Range(1, 86400))
      ->capture_default_str();
  const CLI::Option* embedded =
      create->add_option("--embedded", arguments->embedded, "Back up this embedded database, which must not be open")
          ->type_name("DIR")
          ->excludes("--config", "--user", "--keyspace", "--raw", "--hold");
  create->callback([arguments, embedded, &action] {
    action = [arguments, embedded] {
      // On a store's machine, compression must not take the processor from it. Threads inherit this.
      if (arguments->job.bytes_per_second != 0) std::ignore = setpriority(PRIO_PROCESS, 0, kLowestPriority);
      if (!embedded->empty()) {
        return BackUpEmbedded(
            arguments->embedded, arguments->location, arguments->choice, arguments->job,
            [&](const Manifest& made, double seconds) { PrintCreated(made, seconds, arguments->session.json); });
      }
      return RunOnCluster(*arguments);
    };
  });
}

}  // namespace

void AddBackupCommands(CLI::App& app, Action& action) {
  CLI::App* noun = app.add_subcommand("backup", "Create, list, verify and remove backups, and follow changes");
  noun->require_subcommand(1);
  noun->footer("See docs/operate/backup.md.");
  const auto arguments = std::make_shared<BackupArguments>();
  AddCreate(*noun, arguments, action);
  AddFollow(*noun, arguments, action);

  CLI::App* list = AddLocationCommand(*noun, *arguments, "list", "List the backups at a location, the oldest first");
  RunLocally(*list, arguments, action, backup::LocationUse::kRead, ListBackups);
  list->add_flag("--metrics", arguments->metrics, "Print the time of the newest backups for Prometheus instead")
      ->excludes("--output");

  CLI::App* verify = AddLocationCommand(*noun, *arguments, "verify", "Verify a backup and its parents");
  CLI::Option* one = verify->add_option("--backup", arguments->id, "Which backup (default: the newest)")
                         ->type_name("ID")
                         ->check(NotEmptyCheck());
  verify->add_flag("--all", arguments->all, "Every finished backup")->excludes(one);
  AddJobFlags(*verify, arguments->job);
  RunLocally(*verify, arguments, action, backup::LocationUse::kRead, VerifyBackups);

  CLI::App* remove = AddLocationCommand(*noun, *arguments, "remove", "Remove a backup that no other one needs");
  remove->add_option("--backup", arguments->id, "Id of the backup")
      ->type_name("ID")
      ->check(NotEmptyCheck())
      ->required();
  RunLocally(*remove, arguments, action, backup::LocationUse::kWrite, RemoveBackup);

  CLI::App* prune = AddLocationCommand(*noun, *arguments, "prune", "Remove old backups that no kept one needs");
  AddRetentionOptions(*prune, *arguments)->require_option(1, 2);
  prune->add_flag("--dry-run", arguments->dry_run, "Only say what would be removed");
  RunLocally(*prune, arguments, action, backup::LocationUse::kWrite, PruneBackups);
}

}  // namespace orrery::cli
