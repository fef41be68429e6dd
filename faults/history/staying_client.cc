#include "faults/history/staying_client.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <optional>

#include "client/keyspace_client.h"
#include "client/kv_client.h"
#include "runtime/base/probe.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery::faults {
namespace {

/// Two drawn numbers are equal in about one of a million runs. More tenants would make that likelier.
constexpr std::array kStayingTenants = {"shop", "bank"};
constexpr char kOwnerKey[] = "owner";

}  // namespace

Status StayingClient::WriteOwner(ClientHost& host, Random& random) {
  const std::string tenant = kStayingTenants[random.Below(kStayingTenants.size())];
  const Deadline deadline = host.DeadlineIn(HistoryScene::kPatience);
  ORRERY_RETURN_IF_ERROR(EnsureKeyspace(host.pd(), {.name = tenant}, deadline));
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceOverview keyspace, FindKeyspace(host.pd(), tenant, deadline));
  KvClient kv(host.runtime(), host.rpc(), {.stores = host.kv().router().stores(), .keyspace = {keyspace.id}});
  return kv.Put(kOwnerKey, tenant, deadline);
}

void StayingClient::Run(ClientHost& host) {
  while (true) {
    host.runtime().scheduler.SleepFor(milliseconds(700));
    const auto list =
        host.pd().Call<KeyspaceList>(PdAdminMethod::kKeyspaces, Bytes(), host.DeadlineIn(HistoryScene::kPatience));
    if (!list.ok()) continue;
    for (const KeyspaceOverview& keyspace : list->keyspaces) {
      if (std::ranges::count(kStayingTenants, keyspace.name) > 0) numbers_.emplace(keyspace.name, keyspace.id);
    }
    for (const auto& [tenant, id] : std::set(numbers_)) {
      ReadOwner(host, tenant, id, std::ranges::count(list->keyspaces, KeyspaceOverview{.name = tenant, .id = id}) > 0);
    }
  }
}

void StayingClient::ReadOwner(ClientHost& host, const std::string& tenant, uint32_t id, bool is_current) {
  KvClient kv(host.runtime(), host.rpc(), {.stores = host.kv().router().stores(), .keyspace = {id}});
  const Result<std::optional<Bytes>> owner = kv.Get(kOwnerKey, host.DeadlineIn(HistoryScene::kPatience));
  if (!owner.ok()) return;
  if (!is_current) ORRERY_PROBE(host.runtime().probes, "faults.history.old_number_read");
  if (owner->value_or(tenant) == tenant) return;
  scene_.Check("tenant", fmt::format("a client of {} with the number {}", tenant, id),
               "it reads the key of " + owner->value_or(""));
}

}  // namespace orrery::faults
