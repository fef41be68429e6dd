#include "server/store/access/audit_log.h"

#include <utility>

#include "runtime/audit_component.h"
#include "runtime/base/bytes.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"

namespace orrery {

AuditLog::AuditLog(Runtime& runtime) : runtime_(runtime), omissions_(runtime.scheduler, [this] { WriteOmitted(); }) {}

void AuditLog::Allowed(std::string_view user, std::string_view action, std::string_view arguments) {
  constexpr size_t kArgumentBytesMax = 1024;
  runtime_.log.Write(LogLevel::kInfo, kAuditComponent,
                     fmt::format("user {}: {}{}{}", user, action, arguments.empty() ? "" : " ",
                                 arguments.substr(0, kArgumentBytesMax)));
}

void AuditLog::Refused(std::string_view action, const Status& why) {
  ++refusals_;
  if (const Instant now = runtime_.scheduler.now(); now >= second_ends_) {
    second_ends_ = now + seconds(1);
    written_ = 0;
  }
  if (written_ == kRefusalsPerSecond) {
    if (++omitted_ == 1) omissions_.Arm(second_ends_);
    return;
  }
  ++written_;
  runtime_.log.Write(LogLevel::kWarn, kAuditComponent, fmt::format("{}: {}", action, why.message()));
}

void AuditLog::WriteOmitted() {
  runtime_.log.Write(LogLevel::kWarn, kAuditComponent,
                     fmt::format("{} more refusals are not listed", std::exchange(omitted_, 0)));
}

}  // namespace orrery
