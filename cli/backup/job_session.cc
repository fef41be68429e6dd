#include "cli/backup/commands.h"
#include "cli/common/exit_code.h"
#include "cli/common/output.h"
#include "cli/common/pd_session.h"
#include "runtime/network.h"
#include "runtime/real/real_process.h"
#include "server/store_config.h"

namespace orrery::cli {

Status WithBackupCluster(Session& session, const std::function<Status(backup::Cluster&)>& body) {
  std::optional<PdClient> pd;
  if (!session.cluster.placement.members.empty()) pd.emplace(session.runtime, session.rpc, WhomToAsk(session.cluster));
  backup::Cluster cluster(session.runtime, session.rpc, session.kv, pd ? &*pd : nullptr, session.client_options(),
                          session.timeout);
  return body(cluster);
}

int RunWithoutCluster(const std::function<Status(Runtime&)>& body) {
  RealOptions options{.cluster = ClusterId(1)};
  options.node = NodeId(kClientNodeBit | 1);
  options.log.level = LogLevel::kError;
  options.handle_signals = true;
  const Result<std::unique_ptr<RealProcess>> process = RealProcess::Create(options);
  const Status status = process.ok() ? (*process)->RunFiber(body) : process.status();
  if (!status.ok()) Print(stderr, "orrery: {}\n", ErrorLine(status));
  return ExitCodeOf(status);
}

Result<Keyspace> FindKeyspace(const std::map<uint32_t, std::string>& names, const std::string& name,
                              std::string_view where) {
  constexpr size_t kNamesShownMax = 20;
  std::string known;
  size_t shown = 0;
  for (const auto& [id, one] : names) {
    if (one == name) return Keyspace{id};
    if (++shown <= kNamesShownMax) known += (known.empty() ? "" : ", ") + Printable(one);
  }
  return Status(StatusCode::kInvalidArgument, fmt::format("{} has no keyspace {}; it has {}{}", where, Printable(name),
                                                          known, shown > kNamesShownMax ? " and more" : ""));
}

}  // namespace orrery::cli
