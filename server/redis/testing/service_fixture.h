#pragma once

#include <functional>

#include "api/protocol/resp/redis_visit.h"
#include "server/redis/session/service.h"

namespace orrery::testing {

enum class RedisBackend : uint8_t { kCluster, kEmbedded };

/// A test fixture that gives access to a simulated Redis service, both through connections and through its storage.
/// Functions suspend, and fail the test on an error.
struct RedisRig {
  Runtime& runtime;
  RedisService& service;

  Deadline After(Duration span = minutes(1)) const;
  RedisVisit Connect() const;
  /// One command over a new connection. An error reply is returned like any other.
  RedisAnswer Ask(const RedisWords& words) const;
  /// Writes a row as any transactional client could.
  void PutRow(const Bytes& key, const Bytes& value) const;
  /// All rows under the Redis prefix.
  std::vector<KeyValue> Rows() const;
};

/// Runs `story` in the process of a new service without data. `authority`: null turns access control off.
void WithRedis(RedisBackend backend, const std::function<void(const RedisRig&)>& story, const Bytes& password = "",
               Authority* authority = nullptr);
/// The same, once for each backend.
void WithEachRedis(const std::function<void(const RedisRig&)>& story);

}  // namespace orrery::testing
