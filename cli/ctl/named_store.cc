#include "cli/ctl/named_store.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "cli/common/checks.h"
#include "cli/common/pd_session.h"
#include "client/pd_client.h"
#include "runtime/base/parse_digits.h"
#include "server/store_config.h"

namespace orrery::cli {
namespace {

bool NamesAnAddress(const std::string& name) {
  return name.find(':') != std::string::npos;
}

/// Suspends.
Result<std::vector<StoreOverview>> RegisteredStores(Session& session) {
  if (session.cluster.placement.members.empty()) return std::vector<StoreOverview>();
  PdClient pd(session.runtime, session.rpc, WhomToAsk(session.cluster));
  ORRERY_ASSIGN_OR_RETURN(const PdOverview overview, pd.Overview(session.until));
  return overview.stores;
}

}  // namespace

void AddNamedStoreOption(CLI::App& command, std::string& name) {
  const auto check = [](const std::string& word) {
    if (NamesAnAddress(word)) return WrongAddress(word);
    const std::string wrong = StoreIdCheck()(word);
    return wrong.empty() ? wrong : wrong + "; an address needs its port, as in db1.example:7700";
  };
  command.add_option("--store", name, "Id of the store, or its address as `ctl store list` shows it")
      ->required()
      ->check(CLI::Validator(check, "ID|HOST:PORT"));
}

Result<NamedStore> FindNamedStore(Session& session, const std::string& name) {
  if (!NamesAnAddress(name)) return NamedStore{.id = StoreId(ParseDigits<uint64_t>(name).value_or(0))};
  ORRERY_ASSIGN_OR_RETURN(const std::vector<StoreOverview> stores, RegisteredStores(session));
  const auto is_removed = [](const StoreOverview& store) { return store.condition() == StoreCondition::kTombstone; };
  std::optional<NamedStore> removed;
  std::optional<NamedStore> present;
  for (const StoreOverview& store : stores) {
    if (store.address != name) continue;
    if (is_removed(store)) {
      removed = NamedStore{.id = store.store, .is_removed = true};
    } else if (present) {
      // One of them has moved there while the other was down.
      return Status(StatusCode::kConflict, "stores " + ToString(present->id) + " and " + ToString(store.store) +
                                               " both have the address " + Printable(name, name.size()) +
                                               "; give the id");
    } else {
      present = NamedStore{.id = store.store};
    }
  }
  if (present) return *present;
  for (const ClusterStore& listed : session.cluster.stores) {
    if (listed.address != name) continue;
    const auto known = std::ranges::find(stores, listed.id, &StoreOverview::store);
    return NamedStore{.id = listed.id, .is_removed = known != stores.end() && is_removed(*known)};
  }
  if (removed) return *removed;
  return Status(StatusCode::kNotFound,
                "no store has the address " + Printable(name, name.size()) + "; `ctl store list` shows the addresses");
}

}  // namespace orrery::cli
