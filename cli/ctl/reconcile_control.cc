#include "cli/ctl/reconcile_control.h"

#include <CLI/CLI.hpp>
#include <memory>
#include <string>
#include <vector>

#include "cli/common/checks.h"
#include "cli/common/endpoints.h"
#include "cli/common/environment.h"
#include "cli/common/exit_code.h"
#include "cli/common/output.h"
#include "cli/common/session.h"
#include "cli/ctl/reconciler.h"
#include "cli/serve/store_settings.h"
#include "server/shards.h"
#include "server/store/settings/own_settings.h"

namespace orrery::cli {
namespace {

struct ReconcileArguments {
  SessionOptions session = {.timeout_seconds = 600};
  std::string step;
  WantedStores stores;
  std::vector<std::string> settings;
};

/// Judges the settings as a store would.
Result<ReconcileGoal> GoalOf(const ReconcileArguments& arguments) {
  StoreArguments store;
  store.join = store.advertise = arguments.session.endpoints;
  store.data_directory = "unused";
  store.certificates = arguments.session.certificates;
  store.settings = arguments.settings;
  ORRERY_ASSIGN_OR_RETURN(const StoreSettings settings, LoadStoreSettings(store));
  ORRERY_ASSIGN_OR_RETURN(const StoreConfig config,
                          settings.cluster.ForStore(settings.cluster.stores.front().id, StartMode::kExisting));
  ORRERY_RETURN_IF_ERROR(RedisPassword(settings.cluster).status());
  const ReconcileStep step = arguments.step == "before"    ? ReconcileStep::kBefore
                             : arguments.step == "install" ? ReconcileStep::kInstall
                                                           : ReconcileStep::kAfter;
  ReconcileGoal goal{.step = step, .stores = arguments.stores, .patience = arguments.session.timeout()};
  for (const auto& [name, value] : OwnSettingsOf(config)) {
    const SharedSetting& shared = *FindSharedSetting(name);
    if (value.is_explicit && shared.scope() == SettingScope::kCluster) goal.settings[name] = value.text;
    if (shared.kind == SharedSetting::Kind::kTiming) goal.timing[name] = value.text;
  }
  return goal;
}

/// The certificates may not exist before the first installation, so this needs none.
bool IsNothingInstalled(SessionOptions options, const WantedStores& stores) {
  options.certificates.clear();
  bool is_denied = false;
  RunAtEndpoints(options, [&](Runtime& runtime, joining::Dialer& dialer, const auto& /*endpoints*/) {
    is_denied = AreAllNamesDenied(runtime, dialer, stores);
    return Status::Ok();
  });
  return is_denied;
}

int RunReconcile(ReconcileArguments& arguments) {
  arguments.stores.pattern = WithDefaultPort(arguments.stores.pattern);
  arguments.session.endpoints = arguments.stores.AddressOf(0);
  const Result<ReconcileGoal> goal = GoalOf(arguments);
  if (!goal.ok()) {
    Print(stderr, "orrery: {}\n", ErrorLine(goal.status()));
    return ExitCodeOf(goal.status());
  }
  if (goal->step == ReconcileStep::kBefore && IsNothingInstalled(arguments.session, arguments.stores)) {
    Print("the settings are valid, and no store has an address yet\n");
    return kExitOk;
  }
  return RunAtEndpoints(arguments.session, [&](Runtime& runtime, joining::Dialer& dialer, const auto& /*endpoints*/) {
    return Reconciler(runtime, dialer, *goal).Run();
  });
}

std::string WrongPattern(const std::string& pattern) {
  const size_t mark = pattern.find("{}");
  if (mark == std::string::npos || mark != pattern.rfind("{}")) return "must contain {} once, as in db-{}.example";
  return AddressCheck()(WithDefaultPort(WantedStores{.pattern = pattern}.AddressOf(0)));
}

}  // namespace

void AddReconcileCommand(CLI::App& control, Action& action) {
  const auto arguments = std::make_shared<ReconcileArguments>();
  CLI::App* command =
      control.add_subcommand("reconcile", "Make a cluster match its wanted stores and settings, for deployment tools");
  command
      ->add_option("step", arguments->step,
                   "before: check the settings, and drain surplus stores; install: found a blank cluster, or check "
                   "that no store is missing; after: apply the cluster's settings, and remove drained stores")
      ->required()
      ->check(CLI::IsMember({"before", "install", "after"}));
  command
      ->add_option("--names", arguments->stores.pattern, "The stores' advertised names, with {} for 0, 1, 2 and so on")
      ->type_name("HOST[:PORT]")
      ->required()
      ->check(WrongPattern);
  command->add_option("--stores", arguments->stores.count, "How many stores are wanted")
      ->required()
      ->check(CLI::Range(1, 1000));
  command->add_option("--shards", arguments->stores.shards, "How many shards each of them runs")
      ->check(CLI::Range(1U, kShardsMax))
      ->capture_default_str();
  command->add_option("--set", arguments->settings, "A setting that the stores get; may be repeated")
      ->type_name("KEY=VALUE")
      ->allow_extra_args(false);
  arguments->session.certificates = EnvironmentValue(kCertificatesVariable);
  command
      ->add_option("--certificates", arguments->session.certificates,
                   "Speak TLS, with the files of `orrery cert` in this directory (default: ORRERY_CERTIFICATES)")
      ->type_name("DIR")
      ->check(NotEmptyCheck());
  command->add_option("--timeout", arguments->session.timeout_seconds, "Seconds to wait without progress")
      ->check(NotEmptyCheck())
      ->check(CLI::Range(0.1, 86400.0))
      ->capture_default_str();
  command->footer("Safe to interrupt and to repeat. See docs/operate/kubernetes.md.");
  command->callback([arguments, &action] { action = [arguments] { return RunReconcile(*arguments); }; });
}

}  // namespace orrery::cli
