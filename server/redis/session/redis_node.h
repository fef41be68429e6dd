#pragma once

#include <memory>
#include <string>
#include <vector>

#include "embedded/core.h"
#include "runtime/node.h"
#include "server/redis/data/embedded_backups.h"

namespace orrery {

struct RedisNodeOptions {
  std::string address;                               ///< Where it is served.
  Bytes password = {};                               ///< Empty: nobody needs one.
  std::vector<std::string> redeliver_prefixes = {};  ///< As of RedisService.
  embedded::CoreOptions database;
  std::string status_address = {};  ///< Where /health, /ready and /metrics are served over HTTP; empty: nowhere.
  RedisBackupOptions backup = {};   ///< For BGSAVE.
};

/// Redis' commands over a database within this process: no cluster, no configuration. Its data directory is an embedded
/// database's, and can be opened as one.
std::unique_ptr<Node> CreateRedisNode(Runtime& runtime, const RedisNodeOptions& options);

}  // namespace orrery
