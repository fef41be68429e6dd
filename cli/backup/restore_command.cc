#include <CLI/CLI.hpp>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "cli/backup/commands.h"
#include "cli/backup/embedded_commands.h"
#include "cli/backup/history_commands.h"
#include "cli/backup/location_checks.h"
#include "cli/backup/location_flags.h"
#include "cli/backup/reporting.h"
#include "cli/common/checks.h"
#include "cli/common/json_bytes.h"
#include "cli/common/moment.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "client/backup/fence_job.h"
#include "client/backup/keyspace_map.h"
#include "client/backup/restore.h"
#include "client/backup/stores/location.h"
#include "client/backup/verify.h"
#include "runtime/base/utc_text.h"

namespace orrery::cli {
namespace {

using backup::Cluster;
using backup::Manifest;
using backup::OffLoop;

struct RestoreArguments {
  SessionOptions session = {.timeout_seconds = kJobTimeoutSeconds};
  backup::LocationOptions location;
  backup::JobOptions job;
  std::string id;
  std::string keyspace;
  std::string into;
  std::string embedded;
  std::string to;
  std::string raw_keys;
  std::string temporary_directory;
  bool skip_verify = false;
  bool advance_time = false;
  bool plain = false;
  bool list = false;
  bool abort = false;
  std::string abort_job;
};

std::string JobText(const Fence& fence) {
  return fmt::format("{:016x}", fence.job);
}

Result<std::vector<Fence>> AllFences(Cluster& cluster) {
  return cluster.ListFences(backup::ScopeOf(std::nullopt, cluster.pd() != nullptr));
}

Status ListJobs(Cluster& cluster, const RestoreArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Fence> fences, AllFences(cluster));
  nlohmann::json all = nlohmann::json::array();
  Table table({"job", "phase", "source"});
  for (const Fence& fence : fences) {
    all.push_back({{"job", JobText(fence)}, {"phase", FencePhaseName(fence.phase)}, {"source", fence.source}});
    table.Add({JobText(fence), FencePhaseName(fence.phase), Printable(fence.source, Fence::kSourceBytesMax)});
  }
  Print("{}", arguments.session.json ? DumpJson(all) + "\n" : table.ToString());
  return Status::Ok();
}

Status AbortJob(Cluster& cluster, const RestoreArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(std::vector<Fence> fences, AllFences(cluster));
  if (!arguments.abort_job.empty()) {
    std::erase_if(fences, [&](const Fence& fence) { return JobText(fence) != arguments.abort_job; });
  }
  if (fences.empty()) return {StatusCode::kNotFound, "there is no such unfinished restore or import"};
  if (fences.size() > 1) {
    return {StatusCode::kInvalidArgument,
            "several jobs are unfinished: name one of `orrery restore --list` with --job"};
  }
  const Fence& fence = fences.front();
  backup::FenceJob job(cluster, fence);
  const bool is_complete = fence.phase == FencePhase::kComplete;
  ORRERY_RETURN_IF_ERROR(is_complete ? job.Complete() : job.Abort());
  if (arguments.session.json) {
    Print("{}\n", DumpJson({{"job", JobText(fence)}, {"outcome", is_complete ? "complete" : "aborted"}}));
  } else {
    Print("{} {}; its keys are open\n", fence.ToString(),
          is_complete ? "had written all its rows, which stay" : "is aborted and its rows are erased");
  }
  return Status::Ok();
}

/// Sets what is restored of one keyspace. A missing keyspace is created only for a backup that is intact.
Status ChooseKeyspace(Cluster& cluster, backup::Repository& repository, const Manifest& manifest,
                      const std::string& name, const std::string& into, backup::RestoreOptions& options) {
  ORRERY_ASSIGN_OR_RETURN(options.only, FindKeyspace(manifest.keyspaces, name, "backup " + manifest.id));
  ORRERY_ASSIGN_OR_RETURN(auto names, cluster.Keyspaces());
  if (!FindKeyspace(names, into, "").ok() && cluster.pd() != nullptr) {
    ORRERY_RETURN_IF_ERROR(cluster.CheckUpgraded());
    if (std::exchange(options.verify_first, false)) {
      backup::JobOptions verifying = options.job;
      verifying.bytes_per_second = 0;
      ORRERY_RETURN_IF_ERROR(backup::VerifyBackup(cluster.runtime(), repository, manifest, verifying));
    }
    // Under another name it is another tenant, which the clients of the original must not reach.
    const uint32_t wanted_id = into == name ? options.only->id : 0;
    ORRERY_ASSIGN_OR_RETURN(const Keyspace created, backup::FindOrCreateKeyspace(cluster, into, wanted_id));
    names[created.id] = into;
  }
  ORRERY_ASSIGN_OR_RETURN(options.into, FindKeyspace(names, into, "the cluster"));
  options.source += fmt::format(", keyspace {} as {}", Printable(name), Printable(into)).substr(0, 200);
  options.source.resize(std::min(options.source.size(), Fence::kSourceBytesMax));
  options.target = backup::ScopeOf(options.into, cluster.pd() != nullptr);
  options.with_access = false;
  return Status::Ok();
}

void PrintRestored(const Manifest& manifest, const backup::RestoreReport& report, double seconds, bool json) {
  if (json) {
    return Print("{}\n", DumpJson({{"backup", manifest.id},
                                   {"timestamp", manifest.at.value()},
                                   {"rows", report.rows},
                                   {"bytes", report.bytes},
                                   {"expired_rows", report.expired_rows},
                                   {"resumed", report.resumed}}));
  }
  Print("restored backup {} of {}, as of {}: wrote {} rows, {}, in {:.1f} s{}\n", manifest.id, manifest.Subject(),
        UtcText(manifest.taken_ms), report.rows, SizeText(report.bytes), seconds,
        report.expired_rows == 0 ? "" : fmt::format("; {} rows had expired", report.expired_rows));
}

Status RestoreManifest(Cluster& cluster, backup::Repository& repository, const Manifest& manifest,
                       const RestoreArguments& arguments) {
  Runtime& runtime = cluster.runtime();
  backup::RestoreOptions options{.job = arguments.job,
                                 .source = "backup " + manifest.id,
                                 .target = backup::ScopeOf(std::nullopt, cluster.pd() != nullptr),
                                 .with_access = true,
                                 .verify_first = !arguments.skip_verify,
                                 .advances_time = arguments.advance_time};
  // So that a job is never resumed with another moment.
  if (!arguments.to.empty()) {
    options.source +=
        fmt::format(" to {}{}", manifest.at.value(), arguments.raw_keys == "none" ? " without raw keys" : "");
  }
  JobDisplay display(runtime, options.job);
  options.notice = [&display](const std::string& text) { display.Notice(text); };
  std::string keyspace = arguments.keyspace;
  const bool is_of_cluster = manifest.kind == backup::SourceKind::kCluster;
  if (keyspace.empty() && manifest.IsPartial() && manifest.keyspaces.size() == 1)
    keyspace = manifest.keyspaces.begin()->second;
  if (keyspace.empty() && !arguments.into.empty()) return {StatusCode::kInvalidArgument, "--as needs --keyspace"};
  if (!keyspace.empty() && is_of_cluster) {
    const std::string& into = arguments.into.empty() ? keyspace : arguments.into;
    ORRERY_RETURN_IF_ERROR(ChooseKeyspace(cluster, repository, manifest, keyspace, into, options));
  }
  const StopHint hint(backup::kRestoreLeftClosed);
  ORRERY_ASSIGN_OR_RETURN(const backup::RestoreReport report, backup::Restore(cluster, repository, manifest, options));
  PrintRestored(manifest, report, display.End(), arguments.session.json);
  display.Notice(
      "a backup holds no settings, so this cluster's own settings and requirements apply; `ctl config show` lists "
      "them");
  return Status::Ok();
}

bool IsRawSegment(const backup::Segment& segment) {
  return backup::IsRawRange(segment.range);
}

Status RestoreMoment(Cluster& cluster, backup::Repository& repository, const RestoreArguments& arguments) {
  const auto check = [&](const Manifest& base) -> Status {
    if (!arguments.raw_keys.empty() || std::ranges::none_of(base.segments, IsRawSegment)) return Status::Ok();
    return {
        StatusCode::kInvalidArgument,
        fmt::format("raw keys have no history: add `--raw-keys backup` to restore them as of {}, or `--raw-keys none`",
                    UtcText(base.taken_ms))};
  };
  std::error_code error;
  const MomentChoice choice{.time = arguments.to,
                            .backup = arguments.id,
                            .keyspace = arguments.keyspace,
                            .temporary_directory = arguments.temporary_directory.empty()
                                                       ? std::filesystem::temp_directory_path(error).string()
                                                       : arguments.temporary_directory};
  backup::JobOptions job = arguments.job;
  JobDisplay display(cluster.runtime(), job);
  return WithMoment(cluster.runtime(), repository, choice, job, check,
                    [&](backup::Repository& overlay, Manifest manifest) {
                      display.End();
                      if (arguments.raw_keys == "none") std::erase_if(manifest.segments, IsRawSegment);
                      return RestoreManifest(cluster, overlay, manifest, arguments);
                    });
}

Status RestoreIntoCluster(Cluster& cluster, const RestoreArguments& arguments) {
  Runtime& runtime = cluster.runtime();
  ORRERY_ASSIGN_OR_RETURN(const auto store,
                          OffLoop(runtime, [&] { return OpenSource(arguments.location, backup::LocationUse::kRead); }));
  backup::Repository repository(*store);
  if (!arguments.to.empty()) return RestoreMoment(cluster, repository, arguments);
  ORRERY_ASSIGN_OR_RETURN(const Manifest manifest,
                          OffLoop(runtime, [&] { return repository.LoadFinished(arguments.id); }));
  return RestoreManifest(cluster, repository, manifest, arguments);
}

Status RunRestore(Cluster& cluster, const RestoreArguments& arguments) {
  if (arguments.list) return ListJobs(cluster, arguments);
  return arguments.abort ? AbortJob(cluster, arguments) : RestoreIntoCluster(cluster, arguments);
}

}  // namespace

void AddRestoreCommand(CLI::App& app, Action& action) {
  const auto arguments = std::make_shared<RestoreArguments>();
  CLI::App* restore =
      app.add_subcommand("restore", "Restore a backup into an empty cluster or keyspace, or resume a restore");
  CLI::Option* location =
      restore->add_option("location", arguments->location.location, "A directory, or s3://BUCKET[/PREFIX]");
  AddLocationFlags(*restore, arguments->location);
  AddAllowPlainFlag(*restore, arguments->location);
  AddSessionOptions(*restore, arguments->session);
  AddJobFlags(*restore, arguments->job);
  restore->add_option("--backup", arguments->id, "Which backup, and so which history (default: the newest)")
      ->type_name("ID")
      ->check(NotEmptyCheck());
  restore->add_option("--keyspace", arguments->keyspace, "Only this keyspace, without users, roles and etcd's keys")
      ->check(NotEmptyCheck());
  restore->add_option("--as", arguments->into, "Into this keyspace, which is created if it is missing")
      ->check(NotEmptyCheck());
  CLI::Option* to =
      restore->add_option("--to", arguments->to, std::string("The state at a time ") + kMomentHelp + ", or latest")
          ->type_name("TIME")
          ->check(NotEmptyCheck());
  restore->add_option("--raw-keys", arguments->raw_keys, "With --to: raw keys as of the backup, or none")
      ->check(CLI::IsMember({"backup", "none"}))
      ->needs(to);
  restore->add_option("--temp-dir", arguments->temporary_directory, "With --to: for the changed data (default: TMPDIR)")
      ->type_name("DIR")
      ->check(NotEmptyCheck())
      ->needs(to);
  restore->add_flag("--skip-verify", arguments->skip_verify, "Do not read the whole backup once before writing it");
  restore->add_flag("--advance-time", arguments->advance_time,
                    "If the backup's time lies in the future, carry the whole cluster's time there");
  CLI::Option* list = restore->add_flag("--list", arguments->list, "List unfinished restores and imports");
  CLI::Option* abort =
      restore->add_flag("--abort", arguments->abort, "Abort an unfinished restore or import, and delete its data");
  list->excludes(location, abort, to);
  abort->excludes(location, to);
  restore->add_option("--job", arguments->abort_job, "The job to abort, if there are several")
      ->check(NotEmptyCheck())
      ->needs(abort);
  const CLI::Option* embedded =
      restore->add_option("--embedded", arguments->embedded, "Create this embedded database; must be missing or empty")
          ->type_name("DIR")
          ->excludes("--config", "--user", "--keyspace", "--as", "--list", "--abort", "--advance-time", "--to");
  restore->add_flag("--plain", arguments->plain, "Do not encrypt that database, although the backup needs a key")
      ->needs("--embedded");
  restore->footer("See docs/operate/backup.md.");
  restore->callback([arguments, location, embedded, &action] {
    if (location->empty() && !arguments->list && !arguments->abort) throw CLI::RequiredError("location");
    action = [arguments, embedded] {
      if (!embedded->empty()) {
        return RestoreEmbedded(arguments->embedded, arguments->plain, arguments->location, arguments->id,
                               arguments->job,
                               [&](const Manifest& manifest, const backup::RestoreReport& report, double seconds) {
                                 PrintRestored(manifest, report, seconds, arguments->session.json);
                               });
      }
      return RunSession(arguments->session, [&](Session& session) {
        arguments->location = WithKeysOf(session.cluster, arguments->location);
        return WithBackupCluster(session, [&](Cluster& cluster) { return RunRestore(cluster, *arguments); });
      });
    };
  });
}

}  // namespace orrery::cli
