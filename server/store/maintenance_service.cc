#include "server/store/maintenance_service.h"

#include <algorithm>

#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/runtime.h"
#include "server/store/space_watch.h"
#include "storage/engine.h"

namespace orrery {

void MaintenanceService::RegisterAt(RpcServer& server) {
  const auto serve = [&](ClusterMethod method, Result<Bytes> (MaintenanceService::*answer)(ByteView)) {
    server.Register(method, MethodName(method), [this, answer](const RpcContext&, ByteView request) {
      Result<Bytes> response = (this->*answer)(request);
      return response.ok() ? RpcReply(*std::move(response)) : RpcReply(response.status());
    });
  };
  serve(ClusterMethod::kCompact, &MaintenanceService::AnswerCompact);
  serve(ClusterMethod::kLogLevel, &MaintenanceService::SetLogLevel);
}

Result<Bytes> MaintenanceService::AnswerCompact(ByteView request) {
  ORRERY_ASSIGN_OR_RETURN(const auto compact, ParseClusterMessage<clusterpb::CompactRequest>(request));
  is_wanted_ |= compact.start();
  if (is_wanted_ && !compaction_.running()) {
    compaction_ = runtime_.domain.Spawn("compaction", [this] {
      while (std::exchange(is_wanted_, false)) Compact();
    });
  }
  last_.set_running(compaction_.running());
  last_.set_steps(steps_);
  return last_.SerializeAsString();
}

uint64_t MaintenanceService::EngineBytes() {
  uint64_t bytes = 0;
  for (const EngineFigure& figure : engine_.Figures()) {
    const std::string_view name = figure.name;
    if (name == "table_bytes" || name == "blob_bytes") bytes += figure.value;
  }
  return bytes;
}

void MaintenanceService::Compact() {
  runtime_.scheduler.SleepFor(apply_lag_);  // What was deleted just before must go too.
  clusterpb::CompactResponse result;
  result.set_bytes_before(EngineBytes());
  const Status status = engine_.Compact([this](uint64_t bytes) {
    ++steps_;
    space_.Measure();
    return space_.free_bytes().value_or(UINT64_MAX) >= bytes + space_.reserve_bytes() / 2;
  });
  result.set_bytes_after(EngineBytes());
  if (status.code() == StatusCode::kCancelled) {
    result.set_failure(
        "stopped, because the disk has too little free space for the new files; the space of deleted data is also "
        "reclaimed without this command");
  } else if (!status.ok()) {
    result.set_failure(status.ToString());
  }
  ORRERY_LOG(runtime_.log, LogLevel::kInfo, "disk", "compaction from {} to {} bytes {}", result.bytes_before(),
             result.bytes_after(), status.ok() ? "finished" : result.failure());
  last_ = std::move(result);
}

Result<Bytes> MaintenanceService::SetLogLevel(ByteView request) {
  ORRERY_ASSIGN_OR_RETURN(const auto wanted, ParseClusterMessage<clusterpb::LogLevelRequest>(request));
  const auto* const name = std::ranges::find(kLogLevelNames, wanted.level());
  if (name == std::end(kLogLevelNames)) {
    return Status(StatusCode::kInvalidArgument, "unknown log level \"" + Printable(wanted.level()) + "\"");
  }
  ORRERY_LOG(runtime_.log, LogLevel::kWarn, "node", "log level set to {}", *name);
  runtime_.log.SetLevel(static_cast<LogLevel>(name - std::begin(kLogLevelNames)));
  return Bytes();
}

}  // namespace orrery
