#include <fmt/core.h>

#include <nlohmann/json.hpp>

#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/ctl/named_store.h"
#include "cli/ctl/placement_control.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery::cli {
namespace {

constexpr Duration kLookAgain = milliseconds(500);

Status ListStores(const PdSession& session) {
  ORRERY_ASSIGN_OR_RETURN(const PdOverview overview, session.pd.Overview(session.until()));
  Table table({"store", "state", "replicas", "leaders", "address", "usable"});
  nlohmann::json rows = nlohmann::json::array();
  for (const StoreOverview& store : overview.stores) {
    table.Add({ToString(store.store), store.state, std::to_string(store.replicas), std::to_string(store.leaders),
               store.address, store.capacity_bytes == 0 ? "-" : fmt::format("{} MiB", store.free_bytes >> 20)});
    rows.push_back({{"store", store.store.value()},
                    {"state", store.state},
                    {"replicas", store.replicas},
                    {"leaders", store.leaders},
                    {"address", store.address},
                    {"capacity_bytes", store.capacity_bytes},
                    {"free_bytes", store.free_bytes}});
  }
  Print("{}", session.json() ? DumpJson(rows) + "\n" : table.ToString());
  return Status::Ok();
}

Result<StoreDetail> Look(const PdSession& session, StoreId store) {
  return session.Ask<StoreDetail>(PdAdminMethod::kShowStore, EncodePd(store.value()));
}

nlohmann::json Json(const StoreDetail& store) {
  return {{"store", store.store.value()},     {"state", store.state},       {"address", store.address},
          {"labels", store.labels},           {"replicas", store.replicas}, {"moving", store.moving},
          {"silent_s", store.silent.count()}, {"blocked", store.blocked}};
}

/// "12 replicas left, 4 of them moving; region 17 does not move: ...".
std::string Progress(const StoreDetail& store) {
  if (store.replicas == 0) return "empty";
  std::string text = fmt::format("{} replicas left, {} of them moving", store.replicas, store.moving);
  for (const std::string& sentence : store.blocked) text += "\n  " + sentence;
  return text;
}

Status ShowStore(const PdSession& session, const NamedStore& named) {
  ORRERY_ASSIGN_OR_RETURN(const StoreDetail store, Look(session, named.id));
  if (session.json()) {
    Print("{}\n", DumpJson(Json(store)));
    return Status::Ok();
  }
  std::string labels;
  for (const auto& [name, value] : store.labels) labels += (labels.empty() ? "" : ", ") + name + "=" + value;
  Print("store {} at {}: {}{}\n", store.store.value(), store.address, store.state,
        labels.empty() ? "" : " (" + labels + ")");
  if (store.silent > seconds(5)) Print("  no heartbeat for {} s\n", store.silent.count());
  if (store.condition() == StoreCondition::kDraining) {
    Print("  {}\n", Progress(store));
  } else {
    Print("  {} replicas, {} of them in regions with an operator\n", store.replicas, store.moving);
  }
  return Status::Ok();
}

/// The reasons why replicas wait are left out while others move.
std::string DrainProgress(const PdSession& session, StoreDetail store) {
  if (store.moving == 0) return Progress(store);
  store.blocked.clear();
  const Result<PdOverview> overview = session.pd.Overview(session.until());
  if (!overview.ok()) return Progress(store);
  uint64_t bytes = 0;
  for (const RegionOverview& each : overview->regions)
    bytes += each.region.MemberOn(store.store) == nullptr ? 0 : each.size_bytes;
  return fmt::format("{}; {} MiB left", Progress(store), bytes >> 20);
}

/// Until the store is empty, or the time is over since a replica last left it. Says how far it is whenever that
/// changes.
Status AwaitEmpty(const PdSession& session, StoreId id) {
  std::string said;
  for (Countdown countdown(session.session);;) {
    ORRERY_ASSIGN_OR_RETURN(const StoreDetail store, Look(session, id));
    if (store.condition() == StoreCondition::kUp) return Status(StatusCode::kConflict, "the drain was cancelled");
    const std::string progress = session.json() ? DumpJson(Json(store)) : Progress(store);
    const std::string news = session.json() || store.moving == 0 ? progress : std::to_string(store.replicas);
    if (std::exchange(said, news) != news) Print("{}\n", session.json() ? progress : DrainProgress(session, store));
    std::fflush(stdout);
    if (store.replicas == 0) return Status::Ok();
    countdown.Note(store.replicas);
    const Deadline next = Deadline::After(session.session.runtime.scheduler.now(), kLookAgain);
    if (session.until().at() <= next.at()) {
      return Status(StatusCode::kTimeout, "store " + ToString(store.store) +
                                              " is not empty yet; the drain continues: ctl store show --store " +
                                              ToString(store.store));
    }
    session.session.runtime.scheduler.SleepUntil(next.at());
  }
}

Status DrainStore(const PdSession& session, const NamedStore& store) {
  if (store.is_removed) return ShowStore(session, store);
  ORRERY_RETURN_IF_ERROR(session.pd.ChangeStore(PdMethod::kDrainStore, store.id, session.until()));
  return session.arguments.wait ? AwaitEmpty(session, store.id) : ShowStore(session, store);
}

Status KeepStore(const PdSession& session, const NamedStore& store) {
  return session.pd.ChangeStore(PdMethod::kKeepStore, store.id, session.until());
}

Status RemoveStore(const PdSession& session, const NamedStore& store) {
  if (session.arguments.wait) {
    ORRERY_ASSIGN_OR_RETURN(const StoreDetail detail, Look(session, store.id));
    if (detail.condition() == StoreCondition::kDraining) ORRERY_RETURN_IF_ERROR(AwaitEmpty(session, store.id));
  }
  return session.pd.ChangeStore(PdMethod::kRemoveStore, store.id, session.until());
}

}  // namespace

void AddStoreCommands(CLI::App& control, Action& action, const std::shared_ptr<PdArguments>& arguments) {
  CLI::App* noun = control.add_subcommand("store", "List, stop, drain and remove stores");
  noun->require_subcommand(1);
  AddPdCommand(*noun, action, arguments, "list", "Every store, with how many replicas and leaders it has", ListStores);
  const auto add = [&](const char* name, const char* help, Status (*command)(const PdSession&, const NamedStore&)) {
    CLI::App* verb = AddPdCommand(*noun, action, arguments, name, help, [command](const PdSession& session) -> Status {
      ORRERY_ASSIGN_OR_RETURN(const NamedStore store, FindNamedStore(session.session, session.arguments.store_name));
      return command(session, store);
    });
    AddNamedStoreOption(*verb, arguments->store_name);
    return verb;
  };
  add("drain", "Move everything off a store, and show the progress", DrainStore)
      ->add_flag("--wait", arguments->wait,
                 "Wait until the store is empty; --timeout counts from the last replica that left");
  add("show", "One store: its state, and what a drain waits for", ShowStore);
  add("keep", "Cancel a drain", KeepStore);
  add("remove", "Remove a store that has been drained", RemoveStore)
      ->add_flag("--wait", arguments->wait, "First wait for its drain to end, as `drain --wait` does");
}

}  // namespace orrery::cli
