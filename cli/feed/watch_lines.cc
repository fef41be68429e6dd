#include <nlohmann/json.hpp>

#include "cli/common/json_bytes.h"
#include "cli/common/moment.h"
#include "cli/feed/watch_command.h"

namespace orrery::cli {

/// Timestamps are strings, because many readers of JSON round numbers beyond 2^53.
std::string WatchLine(const watchpb::Event& event) {
  nlohmann::json line = {{"commit", std::to_string(event.commit())}, {"time", IsoText(Timestamp(event.commit()))}};
  if (event.start() != 0) line["start"] = std::to_string(event.start());
  SetBytes(line, "key", event.key());
  if (event.op() == watchpb::Event::RESET) {
    line["op"] = "reset";
    SetBytes(line, "end", event.end());
  } else {
    line["op"] = event.op() == watchpb::Event::PUT ? "put" : "delete";
  }
  if (event.op() == watchpb::Event::PUT && (event.type().empty() || event.has_value()))
    SetBytes(line, "value", event.value());
  if (!event.type().empty()) {
    line["type"] = event.type();
    line["size"] = event.size();
    if (event.expires_ms() != 0) line["expires_ms"] = event.expires_ms();
  }
  return line.dump() + "\n";
}

}  // namespace orrery::cli
