#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "runtime/fiber/timer.h"

namespace google::protobuf {
class Descriptor;
}

namespace orrery {

struct Runtime;

/// Formats a serialized message of a generated `type` as one line for the audit log. Fields that the type does not
/// declare are left out, because they may be secret. Does not suspend.
std::string DescribeMessage(const google::protobuf::Descriptor& type, ByteView bytes);

/// Records administrative calls and refusals in the process's log, as the component "audit", at every log level.
/// Callers must pass no secrets. Nothing here suspends.
class AuditLog {
 public:
  /// The most refusals that are logged per second. Further ones are only counted, so that no client can fill the disk.
  static constexpr uint32_t kRefusalsPerSecond = 100;

  explicit AuditLog(Runtime& runtime);

  /// Logs an administrative call that was allowed.
  void Allowed(std::string_view user, std::string_view action, std::string_view arguments);
  void Refused(std::string_view action, const Status& why, std::string_view arguments = {});

  /// The number of refusals since the process started, including those that were not logged.
  uint64_t refusals() const { return refusals_; }

 private:
  void WriteOmitted();

  Runtime& runtime_;
  uint64_t refusals_ = 0;
  Instant second_ends_ = Instant::Min();
  uint32_t written_ = 0;  ///< The number of refusals logged in the current second.
  uint64_t omitted_ = 0;
  Timer omissions_;
};

}  // namespace orrery
