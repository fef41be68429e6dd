#include <fmt/core.h>

#include <nlohmann/json.hpp>

#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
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

Result<StoreDetail> Look(const PdSession& session) {
  return session.Ask<StoreDetail>(PdAdminMethod::kShowStore, EncodePd(session.arguments.store));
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

Status ShowStore(const PdSession& session) {
  ORRERY_ASSIGN_OR_RETURN(const StoreDetail store, Look(session));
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
Status AwaitEmpty(const PdSession& session) {
  std::string said;
  for (Countdown countdown(session.session);;) {
    ORRERY_ASSIGN_OR_RETURN(const StoreDetail store, Look(session));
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

Status DrainStore(const PdSession& session) {
  ORRERY_RETURN_IF_ERROR(
      session.pd.ChangeStore(PdMethod::kDrainStore, StoreId(session.arguments.store), session.until()));
  return session.arguments.wait ? AwaitEmpty(session) : ShowStore(session);
}

template <PdMethod method>
Status ChangeStore(const PdSession& session) {
  return session.pd.ChangeStore(method, StoreId(session.arguments.store), session.until());
}

}  // namespace

void AddStoreCommands(CLI::App& control, Action& action, const std::shared_ptr<PdArguments>& arguments) {
  CLI::App* noun = control.add_subcommand("store", "List, stop, drain and remove stores");
  noun->require_subcommand(1);
  const auto add = [&](const char* name, const char* help, PdCommand command) {
    return AddPdCommand(*noun, action, arguments, name, help, std::move(command));
  };
  add("list", "Every store, with how many replicas and leaders it has", ListStores);
  CLI::App* drain = add("drain", "Move everything off a store, and show the progress", DrainStore);
  drain->add_flag("--wait", arguments->wait,
                  "Wait until the store is empty; --timeout counts from the last replica that left");
  for (CLI::App* verb : {drain, add("show", "One store: its state, and what a drain waits for", ShowStore),
                         add("keep", "Cancel a drain", ChangeStore<PdMethod::kKeepStore>),
                         add("remove", "Remove a store that has been drained", ChangeStore<PdMethod::kRemoveStore>)}) {
    AddStoreOption(*verb, arguments->store, "--store", "Id of the store");
  }
}

}  // namespace orrery::cli
