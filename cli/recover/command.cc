#include "cli/recover/command.h"

#include <fcntl.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <filesystem>
#include <fstream>
#include <memory>

#include "cli/common/checks.h"
#include "cli/common/descriptors.h"
#include "cli/common/exit_code.h"
#include "cli/common/input_file.h"
#include "cli/common/key_flags.h"
#include "cli/common/output.h"
#include "cli/common/output_file.h"
#include "cli/recover/directory.h"
#include "cli/recover/print_plan.h"
#include "runtime/base/escape.h"
#include "runtime/encryption/master_keys.h"
#include "runtime/real/file_descriptor.h"
#include "server/offline/recovery/apply_plan.h"
#include "server/offline/recovery/files.h"
#include "server/offline/recovery/make_plan.h"
#include "server/offline/recovery/take_survey.h"

namespace orrery::recovery {
namespace {

struct RecoverArguments {
  std::string directory;
  encryption::KeySource keys;
  std::string plan_file;
  std::vector<std::string> survey_files;
  std::vector<uint64_t> lost;
  bool allow_empty = false;
  std::string out;  ///< Empty: the default name.
  std::string format = "table";
};

/// Reads only the beginning of a file of another kind, which may be large or endless.
template <class Content>
Result<Content> ReadRecoveryFile(const std::string& path, Result<Content> (*decode)(ByteView)) {
  constexpr size_t kHeadBytes = 64;
  if (std::error_code ignored;
      std::filesystem::exists(path, ignored) && !std::filesystem::is_regular_file(path, ignored)) {
    return Status(StatusCode::kInvalidArgument, path + " is not a regular file");
  }
  Bytes head(kHeadBytes, '\0');
  if (std::ifstream file(path, std::ios::binary); file.read(head.data(), kHeadBytes)) {
    if (const Status kind = decode(head).status(); kind.code() == StatusCode::kInvalidArgument) return kind.Wrap(path);
  }
  ORRERY_ASSIGN_OR_RETURN(const std::string bytes, cli::ReadInputFile(path));
  Result<Content> content = decode(bytes);
  return content.ok() ? std::move(content) : content.status().Wrap(path);
}

/// A file that is there may be the only copy of a plan that some stores have applied, or no recovery file at all.
Status WritePlanFile(const std::string& path, const Plan& plan) {
  if (std::error_code ignored; std::filesystem::exists(path, ignored)) {
    const Result<Plan> present = ReadRecoveryFile(path, DecodePlan);
    if (present.ok() && present->new_cluster == plan.new_cluster) return Status::Ok();
    return Status(StatusCode::kAlreadyExists,
                  path + " exists and is not this plan. Remove it if no store has applied it, or use --out");
  }
  // Surveys do not say whether their stores are encrypted. The warning came when they were written.
  return cli::WriteOutputFile(path, EncodePlan(plan), cli::DataSource::kPlain);
}

/// After a power loss only this plan can finish the directory. It may be on a medium that cannot be synced.
void TrySyncPlanFile(const std::filesystem::path& path) {
  for (const std::filesystem::path& each : {path, path.has_parent_path() ? path.parent_path() : "."}) {
    const FileDescriptor file(::open(each.c_str(), O_RDONLY | O_CLOEXEC));
    if (file.valid()) ::fsync(file.get());
  }
}

Status InspectSurvivor(const RecoverArguments& arguments) {
  Survey survey;
  ORRERY_RETURN_IF_ERROR(
      RunInDirectory(arguments.directory, arguments.keys, [&](Runtime& runtime, const EngineOptions& engine) {
        ORRERY_ASSIGN_OR_RETURN(survey, TakeSurvey(runtime, engine));
        return Status::Ok();
      }));
  const uint64_t store = survey.store.store.value();
  const std::string path = arguments.out.empty() ? fmt::format("store-{}.survey", store) : arguments.out;
  std::error_code ignored;
  if (std::filesystem::file_size(path, ignored) > 0 && !ignored &&
      ReadRecoveryFile(path, DecodeSurvey).code() == StatusCode::kInvalidArgument) {
    return Status(StatusCode::kAlreadyExists, path + " exists and is not a survey: name another file with --out");
  }
  const bool is_encrypted =
      std::filesystem::exists(std::filesystem::path(arguments.directory) / encryption::kKeyRecordName, ignored);
  ORRERY_RETURN_IF_ERROR(cli::WriteOutputFile(path, EncodeSurvey(survey),
                                              is_encrypted ? cli::DataSource::kEncrypted : cli::DataSource::kPlain));
  cli::Print("Store {} of cluster {} has {} replicas. Wrote {}.\n", store, survey.cluster.value(),
             survey.replicas.size(), EscapeLine(path));
  return Status::Ok();
}

Status PlanRecovery(const RecoverArguments& arguments) {
  std::vector<Survey> surveys;
  for (const std::string& path : arguments.survey_files) {
    ORRERY_ASSIGN_OR_RETURN(surveys.emplace_back(), ReadRecoveryFile(path, DecodeSurvey));
  }
  PlanOptions options{.allow_empty = arguments.allow_empty};
  for (const uint64_t store : arguments.lost) options.lost.emplace(store);
  ORRERY_ASSIGN_OR_RETURN(const Plan plan, MakePlan(std::move(surveys), options));
  const std::string path = arguments.out.empty() ? "recovery.plan" : arguments.out;
  ORRERY_RETURN_IF_ERROR(WritePlanFile(path, plan));
  if (arguments.format == "json") {
    cli::Print("{}", PlanJson(plan));
    return Status::Ok();
  }
  cli::Print(
      "{0}\nWrote {1}; no store has been changed. To go ahead, run `orrery recover apply {1} DIR` for every "
      "surviving store.\nThe plan and the surveys are never encrypted, and can hold keys and etcd's values.\n",
      PlanText(plan), EscapeLine(path));
  return Status::Ok();
}

Status ShowPlan(const RecoverArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(const Plan plan, ReadRecoveryFile(arguments.plan_file, DecodePlan));
  cli::Print("{}", arguments.format == "json" ? PlanJson(plan) : PlanText(plan));
  return Status::Ok();
}

Status ApplyToSurvivor(const RecoverArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(const Plan plan, ReadRecoveryFile(arguments.plan_file, DecodePlan));
  TrySyncPlanFile(arguments.plan_file);
  const auto print_lock = [](ByteView row_key, Timestamp start) {
    cli::Print("Rolling back the lock of transaction {} on {}\n", start.value(), KeyText(row_key));
    std::fflush(stdout);
  };
  Applied applied = Applied::kNow;
  ORRERY_RETURN_IF_ERROR(
      RunInDirectory(arguments.directory, arguments.keys, [&](Runtime& runtime, const EngineOptions& engine) {
        ORRERY_ASSIGN_OR_RETURN(applied, ApplyPlan(runtime, engine, plan, print_lock));
        return Status::Ok();
      }));
  cli::Print("{} {} belongs to the new cluster: start it with cluster_id = {}\n", EscapeLine(arguments.directory),
             applied == Applied::kBefore ? "already" : "now", plan.new_cluster.value());
  return Status::Ok();
}

int RunStep(const char* name, Status (*step)(const RecoverArguments&), const RecoverArguments& arguments) {
  cli::TakeAllDescriptors();
  const Status status = step(arguments);
  if (status.ok()) return cli::kExitOk;
  std::fflush(stdout);
  cli::Print(stderr, "orrery: recover {}: {}\n", name, EscapeLine(status.ToString()));
  return cli::ExitCodeOf(status);
}

}  // namespace

void AddRecoverCommand(CLI::App& app, cli::Action& action) {
  const auto arguments = std::make_shared<RecoverArguments>();
  CLI::App* recover = app.add_subcommand("recover", "Rebuild a stopped cluster that has permanently lost a majority");
  recover->require_subcommand(1);
  recover->footer(
      "May lose acknowledged writes; the plan says where. Follow the run-book in docs/operate/recovery.md.");
  const auto add = [&](const char* name, const char* help, Status (*step)(const RecoverArguments&)) {
    CLI::App* command = recover->add_subcommand(name, help);
    command->callback([=, &action] { action = [=] { return RunStep(name, step, *arguments); }; });
    return command;
  };
  CLI::App* inspect = add("inspect", "Write the survey of a stopped, surviving store", InspectSurvivor);
  CLI::App* plan = add("plan", "Make and print the plan from the surveys of all survivors", PlanRecovery);
  CLI::App* show = add("show", "Print a plan again", ShowPlan);
  CLI::App* apply = add("apply", "Apply the plan to one surviving store; safe to repeat", ApplyToSurvivor);
  for (CLI::App* command : {show, apply}) {
    command->add_option("PLAN", arguments->plan_file, "The file that `plan` wrote")->required();
  }
  for (CLI::App* command : {inspect, apply}) {
    command->add_option("DIR", arguments->directory, "The store's data directory")->required();
    cli::AddKeyFlags(*command, arguments->keys);
  }
  inspect->add_option("--out", arguments->out, "The survey file (default: store-ID.survey)");
  plan->add_option("SURVEY", arguments->survey_files, "The files that `inspect` wrote")->required();
  plan->add_option("--lost", arguments->lost, "Ids of the stores that are permanently lost, such as 2,3")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(cli::StoreIdCheck());
  plan->add_flag("--allow-empty", arguments->allow_empty, "Create empty regions for keys that no survivor holds");
  plan->add_option("--out", arguments->out, "The plan file (default: recovery.plan)");
  for (CLI::App* command : {plan, show}) {
    command->add_option("-o,--output", arguments->format, "table or json")->check(CLI::IsMember({"table", "json"}));
  }
}

}  // namespace orrery::recovery
