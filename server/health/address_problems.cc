#include "server/health/address_problems.h"

#include <fmt/core.h>

#include <map>
#include <string>
#include <utility>

#include "runtime/base/escape.h"
#include "server/redis/cluster/door_name.h"

namespace orrery {
namespace {

/// The addresses of one kind.
struct AddressesOfKind {
  bool any_works = false;
  std::map<StoreId, const clusterpb::CheckedAddress*> failing;
};

std::string FailureText(const clusterpb::CheckedAddress& checked) {
  return fmt::format("{} ({})", EscapeLine(checked.address()), EscapeLine(checked.problem()));
}

void AddClientProblems(const std::string& kind, const AddressesOfKind& addresses, std::vector<Problem>& problems) {
  if (addresses.failing.empty()) return;
  if (addresses.any_works) {
    for (const auto& [store, checked] : addresses.failing) {
      problems.push_back(
          {Severity::kWarning, "client_address_unreachable",
           fmt::format("other stores cannot connect to the {} address of store {}, {}", kind, store.value(),
                       FailureText(*checked)),
           fmt::format("clients are sent there: correct its {}, or open that port", OptionOfDoor(kind))});
    }
    return;
  }
  // Every store serves all Redis keys, so a port for local clients on each machine is a complete setup.
  if (IsRedisDoor(kind)) return;
  problems.push_back({Severity::kNotice, "client_address_unreachable",
                      fmt::format("stores cannot connect to each other's {} addresses, such as {}", kind,
                                  FailureText(*addresses.failing.begin()->second)),
                      "make sure that clients reach these addresses of all stores"});
}

}  // namespace

std::vector<Problem> DiagnoseAddresses(const ClusterFindings& findings) {
  std::vector<Problem> problems;
  std::map<std::string, AddressesOfKind> by_kind;
  for (const StoreFindings& store : findings.stores) {
    if (store.activity() == nullptr) continue;
    const StoreId id = store.overview.store;
    for (const clusterpb::CheckedAddress& checked : store.activity()->addresses()) {
      if (checked.kind().empty()) {
        if (checked.problem().empty()) continue;
        problems.push_back(
            {Severity::kWarning, "store_unreachable",
             fmt::format("other stores cannot connect to store {} at {}", id.value(), FailureText(checked)),
             "correct its --advertise or address, the name's records, or the firewall; until then it "
             "gets no replicas or leaders"});
      } else if (checked.problem().empty()) {
        by_kind[EscapeLine(checked.kind())].any_works = true;
      } else {
        by_kind[EscapeLine(checked.kind())].failing[id] = &checked;
      }
    }
  }
  for (const auto& [kind, addresses] : by_kind) AddClientProblems(kind, addresses, problems);
  return problems;
}

}  // namespace orrery
