#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>

#include "api/timestamp.h"
#include "api/txn_driver_api.h"
#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/ctl/placement_control.h"
#include "pd/gc.h"
#include "runtime/base/parse_digits.h"

namespace orrery::cli {
namespace {

/// How long ago that was, or will be.
std::string Age(uint64_t now_ms, Timestamp timestamp) {
  const uint64_t then = PhysicalMs(timestamp);
  if (then == 0) return "-";
  return then <= now_ms ? fmt::format("{} s ago", (now_ms - then) / 1000) : "now";
}

std::string Lasts(const ServiceOverview& service, uint64_t now_ms) {
  if (service.expires_ms == ServiceSafePoint::kNever) return "forever";
  return fmt::format("{} s", (service.expires_ms - now_ms) / 1000);
}

/// `blockers`: null if they are not known.
Status PrintGc(const PdSession& session, const GcOverview& gc, const Sentences* blockers = nullptr) {
  if (session.json()) {
    nlohmann::json services = nlohmann::json::array();
    for (const ServiceOverview& service : gc.services) {
      services.push_back({{"safe_point", service.safe_point.value()}, {"expires_ms", service.expires_ms}});
      SetBytes(services.back(), "service", service.service);
    }
    nlohmann::json all({{"safe_point", gc.safe_point.value()}, {"now_ms", gc.now_ms}, {"services", services}});
    if (blockers != nullptr) all["blockers"] = blockers->sentences;  // Stores have escaped the keys in them.
    Print("{}\n", all.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
    return Status::Ok();
  }
  Table table({"who", "needs versions since", "that was", "lasts"});
  for (const ServiceOverview& service : gc.services) {
    table.Add({Printable(service.service, SIZE_MAX), ToString(service.safe_point), Age(gc.now_ms, service.safe_point),
               Lasts(service, gc.now_ms)});
  }
  Print("safe point {}: {}\n", gc.safe_point.value(), Age(gc.now_ms, gc.safe_point));
  if (!gc.services.empty()) Print("{}", table.ToString());
  for (const ServiceOverview& service : gc.services) {
    if (service.service != kGcWorker) continue;
    Print("a TiKV client manages the safe point; to end that: ctl gc remove --service {}\n", kGcWorker);
  }
  if (blockers == nullptr) return Status::Ok();
  for (const std::string& blocker : blockers->sentences) Print("collection is blocked: {}\n", blocker);
  return Status::Ok();
}

Status ListGc(const PdSession& session) {
  ORRERY_ASSIGN_OR_RETURN(const GcOverview gc, session.Ask<GcOverview>(PdAdminMethod::kGc));
  const Result<Sentences> blockers = session.Ask<Sentences>(TxnDriverMethod::kGcBlockers);
  if (blockers.code() == StatusCode::kVersionMismatch) return PrintGc(session, gc);  // An older release leads.
  ORRERY_RETURN_IF_ERROR(blockers.status());
  return PrintGc(session, gc, &*blockers);
}

Result<Timestamp> SafePointOf(const PdSession& session) {
  const std::string& text = session.arguments.safe_point;
  if (text == "now") return session.pd.GetTimestamp(session.until());
  const std::optional<uint64_t> value = ParseDigits<uint64_t>(text);
  if (!value) {
    return Status(StatusCode::kInvalidArgument,
                  "--safe-point: \"" + Printable(text) + "\" is neither a timestamp nor \"now\"");
  }
  return Timestamp(*value);
}

/// A service's, or without one that of the cluster.
Status SetGc(const PdSession& session) {
  if (std::isnan(session.arguments.seconds)) return Status(StatusCode::kInvalidArgument, "--ttl is not a number");
  ORRERY_ASSIGN_OR_RETURN(const Timestamp safe_point, SafePointOf(session));
  if (session.arguments.service.empty()) {
    ORRERY_ASSIGN_OR_RETURN(const GcOverview gc,
                            session.Ask<GcOverview>(PdAdminMethod::kGcSafePoint, EncodePd(safe_point.value())));
    return PrintGc(session, gc);
  }
  const ServiceOrder order{.service = session.arguments.service,
                           .safe_point = safe_point,
                           .lifetime_ms = static_cast<uint64_t>(session.arguments.seconds * 1000)};
  ORRERY_ASSIGN_OR_RETURN(const GcOverview gc,
                          session.Ask<GcOverview>(PdAdminMethod::kServiceSafePoint, EncodePd(order)));
  return PrintGc(session, gc);
}

Status RemoveService(const PdSession& session, bool base64) {
  ServiceOrder order{.service = session.arguments.service};
  if (base64) {
    ORRERY_ASSIGN_OR_RETURN(order.service, DecodeBase64(session.arguments.service));
  }
  ORRERY_ASSIGN_OR_RETURN(const GcOverview before, session.Ask<GcOverview>(PdAdminMethod::kGc));
  // The expired hold of a follower is not listed, but is still recorded.
  if (std::ranges::count(before.services, order.service, &ServiceOverview::service) == 0 &&
      !order.service.starts_with(kFollowerHoldPrefix)) {
    Print(stderr, "warning: there is no service {}\n", Printable(order.service));
  }
  ORRERY_ASSIGN_OR_RETURN(const GcOverview gc,
                          session.Ask<GcOverview>(PdAdminMethod::kServiceSafePoint, EncodePd(order)));
  return PrintGc(session, gc);
}

}  // namespace

void AddGcCommands(CLI::App& control, Action& action, const std::shared_ptr<PdArguments>& arguments) {
  CLI::App* noun = control.add_subcommand("gc", "Garbage collection: the safe point, and what holds it back");
  noun->require_subcommand(1);
  AddPdCommand(*noun, action, arguments, "list", "Show the safe points, and what blocks collection", ListGc);
  CLI::App* set = AddPdCommand(*noun, action, arguments, "set",
                               "Keep versions for a --service, or raise the cluster's safe point", SetGc);
  set->add_option("--service", arguments->service, "The service that needs old versions, such as a backup")
      ->check([](const std::string& name) { return name.empty() ? "the name is empty" : ""; });
  set->add_option("--safe-point", arguments->safe_point, "A timestamp, or \"now\"")->capture_default_str();
  set->add_option("--ttl", arguments->seconds, "TTL of the service's safe point, in seconds")
      ->needs("--service")  // Without it the command releases versions instead of keeping them.
      ->check(CLI::Range(1.0, 1e9))
      ->capture_default_str();
  const auto base64 = std::make_shared<bool>(false);
  CLI::App* remove = AddPdCommand(*noun, action, arguments, "remove", "Remove a service's safe point",
                                  [base64](const PdSession& session) { return RemoveService(session, *base64); });
  remove->add_option("--service", arguments->service, "Name of the service")->required();
  remove->add_flag("--base64", *base64, "The name is given in base64, like service_base64 of list -o json");
}

}  // namespace orrery::cli
