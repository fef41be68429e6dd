#include "faults/serve/traffic_trace.h"

#include <fmt/core.h>

#include "server/redis/cluster/door_name.h"
#include "server/redis/session/all_commands.h"
#include "sim/trace.h"

namespace orrery::faults {

TrafficTrace::TrafficTrace(const sim::World& world, const std::vector<ServeEndpoint>& endpoints)
    : world_(world), endpoints_(endpoints), commands_(AllRedisCommands()) {}

void TrafficTrace::Add(const ProgramInput& input) {
  using Kind = ProgramInput::Kind;
  if (input.kind == Kind::kOpen) {
    const ServeEndpoint& endpoint = endpoints_.at(input.amount);
    std::optional<RespTranscript>& transcript = connections_[input.connection];
    if (endpoint.protocol == kRedisDoor) transcript.emplace(commands_);
    return Write(input.connection, "note",
                 fmt::format("opened to {} ({} at {})", world_.NameOf(NodeIdOf(endpoint.store)), endpoint.protocol,
                             endpoint.address()));
  }
  const auto found = connections_.find(input.connection);
  if (found == connections_.end()) return;
  if (input.kind == Kind::kHalfClose) Write(input.connection, "note", "closed by the program");
  if (input.kind == Kind::kReset) return End(input.connection, "reset by the program");
  if (input.kind != Kind::kBytes || !found->second) return;
  for (const std::string& line : found->second->OnRequestBytes(input.bytes)) Write(input.connection, "request", line);
}

void TrafficTrace::Add(const ClusterOutput& output) {
  using Kind = ClusterOutput::Kind;
  const auto found = connections_.find(output.connection);
  if (found == connections_.end()) return;
  if (output.kind == Kind::kClose) return End(output.connection, "closed by the store");
  if (output.kind == Kind::kReset) {
    return End(output.connection, output.bytes.empty() ? "reset" : "reset: cannot connect to " + output.bytes);
  }
  if (output.kind != Kind::kBytes || !found->second) return;
  for (const std::string& line : found->second->OnReplyBytes(output.bytes)) Write(output.connection, "reply", line);
}

void TrafficTrace::Write(uint64_t connection, std::string_view kind, std::string_view text) const {
  world_.trace()->Line(world_.Now().count(), 0, fmt::format("program/conn{}", connection), kind, text);
}

void TrafficTrace::End(uint64_t connection, std::string_view how) {
  Write(connection, "note", how);
  if (const std::optional<RespTranscript>& transcript = connections_.at(connection)) {
    for (const std::string& command : transcript->unanswered()) {
      Write(connection, "reply", command + " -> no reply, outcome unknown");
    }
  }
  connections_.erase(connection);
}

}  // namespace orrery::faults
