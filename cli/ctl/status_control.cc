// What the stores say of themselves: `ctl status`, and `status` in the shell. It needs no quorum.

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>

#include "api/access/access_denied.h"
#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/pd_session.h"
#include "cli/common/table.h"
#include "cli/ctl/ask_each.h"
#include "cli/ctl/control.h"
#include "runtime/address_book.h"
#include "runtime/clock.h"
#include "server/store_config.h"

namespace orrery::cli {
namespace {

using Answers = std::vector<Result<StatusResponse>>;
/// Under which each store has registered; empty if that is not known.
using Addresses = std::map<StoreId, std::string>;

nlohmann::json StatusJson(const StatusResponse& status) {
  nlohmann::json json = {{"store", status.store.value()},
                         {"incarnation", fmt::format("{:016x}", status.incarnation.value())},
                         {"cluster", status.cluster.value()},
                         {"region", status.region.value()},
                         {"role", std::string(PeerRoleName(status.role))},
                         {"term", status.term.value()},
                         {"leader_store", status.leader_store.value()},
                         {"commit", status.commit.value()},
                         {"applied", status.applied.value()},
                         {"persisted", status.persisted.value()},
                         {"first_index", status.first_index.value()},
                         {"last_index", status.last_index.value()}};
  for (const Member& member : status.members) json["members"].push_back(MemberJson(member));
  for (const Counter& counter : status.counters) json["counters"][counter.name] = counter.value;
  for (const StuckMember& member : status.stuck) {
    json["stuck"].push_back(
        {{"store", member.store.value()}, {"match", member.match.value()}, {"idle_ms", member.idle_ms}});
  }
  return json;
}

/// The stores worth asking: those of the file and those that they know, by id.
std::vector<StoreId> KnownStores(Session& session, Deadline deadline) {
  session.admin.FindLeader(deadline);
  std::vector<StoreId> stores = session.kv.router().stores();
  std::sort(stores.begin(), stores.end());
  return stores;
}

/// Where there is a placement driver, it knows who has come, gone and moved since the file was written.
Addresses RegisteredStores(const PdSession& session, Deadline deadline) {
  Addresses stores;
  for (const ClusterStore& store : session.session.cluster.stores) stores.try_emplace(store.id);
  const Result<PdOverview> overview = session.pd.Overview(deadline);
  if (!overview.ok()) {
    Print(stderr, "{}: stores that are not in the cluster's file may be missing\n",
          IsAccessDenied(overview.status()) ? overview.status().message() : "the placement driver does not answer");
    return stores;
  }
  for (const StoreOverview& store : overview->stores) {
    if (store.condition() == StoreCondition::kTombstone) {
      stores.erase(store.store);
    } else {
      stores[store.store] = store.address;
    }
  }
  return stores;
}

uint64_t Count(const StatusResponse& status, std::string_view name) {
  for (const Counter& counter : status.counters) {
    if (counter.name == name) return counter.value;
  }
  return 0;
}

/// "up"; or what `store` says of its disk; or that, as the leaders among `answers` say, it takes nothing.
std::string StateOf(StoreId store, const Answers& answers) {
  for (const Result<StatusResponse>& status : answers) {
    if (!status.ok() || status->store != store || Count(*status, "disk_slow") == 0) continue;
    const uint64_t waiting = Count(*status, "sync_waiting_ms") / 1000;
    return waiting == 0 ? "up, but its disk is slow"
                        : fmt::format("up, but its disk hangs: writes have waited {} s for an fsync", waiting);
  }
  for (const Result<StatusResponse>& status : answers) {
    if (!status.ok() || status->role != PeerRole::kLeader) continue;
    for (const StuckMember& member : status->stuck) {
      if (member.store != store) continue;
      return fmt::format("up, but stuck: has accepted nothing from the leader for {} s, holds {} of {} entries",
                         member.idle_ms / 1000, member.match.value(), status->commit.value());
    }
  }
  return "up";
}

/// For a cluster that is one region: where each replica of it stands.
Table ReplicaTable(const std::vector<StoreId>& stores, const Answers& answers) {
  Table table({"store", "role", "term", "commit", "applied", "log", "state"});
  for (size_t i = 0; i < stores.size(); ++i) {
    const Result<StatusResponse>& status = answers[i];
    if (!status.ok()) {
      table.Add({ToString(stores[i]), "-", "-", "-", "-", "-", status.status().ToString()});
      continue;
    }
    table.Add({ToString(stores[i]), std::string(PeerRoleName(status->role)), ToString(status->term),
               ToString(status->commit), ToString(status->applied),
               ToString(status->first_index) + ".." + ToString(status->last_index), StateOf(stores[i], answers)});
  }
  return table;
}

/// For a cluster of many regions: how much of it each store has.
Table ShareTable(const Session& session, const Addresses& registered, const std::vector<StoreId>& stores,
                 const Answers& answers) {
  Table table({"store", "replicas", "leaders", "driver", "address", "state"});
  for (size_t i = 0; i < stores.size(); ++i) {
    const Result<StatusResponse>& status = answers[i];
    std::string address = registered.at(stores[i]);
    if (address.empty()) address = session.runtime.addresses.Find(NodeIdOf(stores[i])).value_or("-");
    if (!status.ok()) {
      table.Add({ToString(stores[i]), "-", "-", "-", address, status.status().ToString()});
      continue;
    }
    const std::string driver = Count(*status, "leads_driver") != 0 ? "leads" : "holds";
    table.Add({ToString(stores[i]), std::to_string(Count(*status, "replicas")),
               std::to_string(Count(*status, "leaders")), Count(*status, "holds_driver") != 0 ? driver : "", address,
               StateOf(stores[i], answers)});
  }
  return table;
}

nlohmann::json StatusRows(const std::vector<StoreId>& stores, const Answers& answers) {
  nlohmann::json rows = nlohmann::json::array();
  for (size_t i = 0; i < stores.size(); ++i) {
    if (answers[i].ok()) {
      rows.push_back(StatusJson(*answers[i]));
    } else {
      rows.push_back({{"store", stores[i].value()}, {"error", answers[i].status().ToString()}});
    }
  }
  return rows;
}

}  // namespace

Status PrintStatus(Session& session, bool json, Deadline deadline) {
  const bool placed = !session.cluster.placement.members.empty();
  std::vector<StoreId> stores;
  Addresses registered;
  const auto soon = [&](Duration patience) {
    return deadline.Earlier(Deadline::After(session.runtime.clock.Now(), patience));
  };
  if (placed) {
    const Status asked = RunWithPd(session, PdArguments(), [&](const PdSession& pd) {
      registered = RegisteredStores(pd, soon(kStatusPatience));
      return Status::Ok();
    });
    ORRERY_RETURN_IF_ERROR(asked);
    for (const auto& [store, address] : registered) stores.push_back(store);
  } else {
    stores = KnownStores(session, soon(kStatusPatience / 2));
  }
  const Answers answers =
      AskEach(session.runtime, session.admin, stores, &AdminClient::GetStatus, soon(kStatusPatience));
  if (json) {
    Print("{}\n", DumpJson(StatusRows(stores, answers)));
  } else {
    Print("{}", (placed ? ShareTable(session, registered, stores, answers) : ReplicaTable(stores, answers)).ToString());
  }
  const bool answered = std::any_of(answers.begin(), answers.end(), [](const auto& answer) { return answer.ok(); });
  return answered ? Status::Ok() : Status(StatusCode::kUnavailable, "no store answers");
}

}  // namespace orrery::cli
