#include <fmt/core.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/ctl/placement_control.h"
#include "runtime/fiber/retry.h"
#include "runtime/runtime.h"

namespace orrery::cli {
namespace {

constexpr Duration kLookAgain = milliseconds(200);

Status ListOperators(const PdSession& session) {
  ORRERY_ASSIGN_OR_RETURN(const OperatorList list, session.Ask<OperatorList>(PdAdminMethod::kOperators));
  Table table({"operator", "region", "state", "began", "took", "what", "words"});
  nlohmann::json rows = nlohmann::json::array();
  for (const OperatorOverview& each : list.operators) {
    table.Add({std::to_string(each.id), ToString(each.region), each.state, fmt::format("{} s ago", each.age.count()),
               fmt::format("{} s", each.took.count()), each.reason, each.words});
    rows.push_back({{"id", each.id},
                    {"region", each.region.value()},
                    {"state", each.state},
                    {"age_s", each.age.count()},
                    {"took_s", each.took.count()},
                    {"reason", each.reason},
                    {"steps", each.steps},
                    {"words", each.words}});
  }
  Print("{}", session.json() ? DumpJson(rows) + "\n" : table.ToString());
  return Status::Ok();
}

Status CancelOperator(const PdSession& session) {
  return session.pd.Ask(PdAdminMethod::kCancel, EncodePd(session.arguments.region), session.until()).status();
}

}  // namespace

Status AwaitOperator(const PdSession& session, uint64_t id) {
  // A request that began just before the deadline would only time out.
  const Deadline last_look = Deadline::At(session.until().at() - kLookAgain / 2);
  return Retry(session.session.runtime, Backoff::Every(kLookAgain), last_look, [&]() -> NextTry {
    ORRERY_ASSIGN_OR_RETURN(const OperatorList list, session.Ask<OperatorList>(PdAdminMethod::kOperators));
    const auto found = std::find_if(list.operators.begin(), list.operators.end(),
                                    [id](const OperatorOverview& each) { return each.id == id; });
    if (found == list.operators.end()) {
      // What is under way is known to the leader of the moment only.
      return Status(StatusCode::kUnknownOutcome, "the placement driver has another leader now: see ctl region list");
    }
    if (found->progress() == OperatorProgress::kFinished) return Status::Ok();
    if (found->progress() != OperatorProgress::kRunning) {
      return Status(StatusCode::kConflict, found->state + ": " + found->words);
    }
    return NextTry::Later({StatusCode::kTimeout, "operator " + std::to_string(id) +
                                                     " is still running: " + found->words + "; see ctl operator list"});
  });
}

void AddOperatorCommands(CLI::App& control, Action& action, const std::shared_ptr<PdArguments>& arguments) {
  CLI::App* noun = control.add_subcommand("operator", "Operators that change regions: running and finished ones");
  noun->require_subcommand(1);
  AddPdCommand(*noun, action, arguments, "list", "List the last 1,000 operators, oldest first", ListOperators);
  AddRegionOption(*AddPdCommand(*noun, action, arguments, "cancel",
                                "Cancel a region's operator; the planner may start another", CancelOperator),
                  *arguments);
}

}  // namespace orrery::cli
