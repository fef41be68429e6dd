#include "server/store/access/audit_log.h"

#include <google/protobuf/message.h>

#include <memory>
#include <utility>

#include "runtime/audit_component.h"
#include "runtime/base/bytes.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

std::string ShortenArguments(std::string_view arguments) {
  constexpr size_t kArgumentBytesMax = 1024;
  if (arguments.size() <= kArgumentBytesMax) return std::string(arguments);
  return fmt::format("{}... ({} more bytes)", arguments.substr(0, kArgumentBytesMax),
                     arguments.size() - kArgumentBytesMax);
}

}  // namespace

std::string DescribeMessage(const google::protobuf::Descriptor& type, ByteView bytes) {
  return Scheduler::CallOnMainStack([&]() -> std::string {
    const std::unique_ptr<google::protobuf::Message> message(
        google::protobuf::MessageFactory::generated_factory()->GetPrototype(&type)->New());
    if (!message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return "(malformed)";
    message->DiscardUnknownFields();
    return message->ShortDebugString();
  });
}

AuditLog::AuditLog(Runtime& runtime) : runtime_(runtime), omissions_(runtime.scheduler, [this] { WriteOmitted(); }) {}

void AuditLog::Allowed(std::string_view user, std::string_view action, std::string_view arguments) {
  runtime_.log.Write(
      LogLevel::kInfo, kAuditComponent,
      fmt::format("user {}: {}{}{}", user, action, arguments.empty() ? "" : " ", ShortenArguments(arguments)));
}

void AuditLog::Refused(std::string_view action, const Status& why, std::string_view arguments) {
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
  runtime_.log.Write(LogLevel::kWarn, kAuditComponent,
                     fmt::format("{}: {}{}{}", action, why.message(),
                                 arguments.empty() ? "" : "; arguments: ", ShortenArguments(arguments)));
}

void AuditLog::WriteOmitted() {
  runtime_.log.Write(LogLevel::kWarn, kAuditComponent,
                     fmt::format("{} more refusals are not listed", std::exchange(omitted_, 0)));
}

}  // namespace orrery
