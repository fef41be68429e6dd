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

/// A serialized message of a generated `type` as one line, for the audit log. Fields that the type does not declare are
/// left out, because nobody knows whether they are secret. Does not suspend.
std::string DescribeMessage(const google::protobuf::Descriptor& type, ByteView bytes);

/// Writes the lines of the component "audit" to the process's log, at every log level. Callers pass no secrets. Nothing
/// here suspends.
class AuditLog {
 public:
  /// So many refusals are written in a second. Further ones are only counted, or any client could fill the disk.
  static constexpr uint32_t kRefusalsPerSecond = 100;

  explicit AuditLog(Runtime& runtime);

  /// An administrative call was let through.
  void Allowed(std::string_view user, std::string_view action, std::string_view arguments);
  void Refused(std::string_view action, const Status& why, std::string_view arguments = {});

  /// Since the start, written or not.
  uint64_t refusals() const { return refusals_; }

 private:
  void WriteOmitted();

  Runtime& runtime_;
  uint64_t refusals_ = 0;
  Instant second_ends_ = Instant::Min();
  uint32_t written_ = 0;  ///< In this second, like the next.
  uint64_t omitted_ = 0;
  Timer omissions_;
};

}  // namespace orrery
