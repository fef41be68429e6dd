#pragma once

#include <optional>
#include <vector>

#include "server/redis/data/redis_transaction.h"
#include "server/redis/lua/interpreter.h"

/// Stores function libraries in rows that every store reads, and that need no grant. All functions suspend, and fail as
/// RedisTransaction does, or with a Redis error for a malformed row.
namespace orrery {

/// A function library: its source code and the functions that it registers.
struct RedisLibrary {
  Bytes name = {};
  Bytes code = {};
  std::vector<lua::Function> functions = {};
};

/// What FCALL needs to know about a function, provided that its library is already compiled.
struct StoredFunction {
  Bytes name;  ///< As it was registered.
  Bytes library;
  Bytes digest;  ///< Of the library's code.
  uint32_t flags = 0;
};

/// Nothing: there is none. Only the names of libraries are case-sensitive.
Result<std::optional<StoredFunction>> ReadFunction(RedisTransaction& transaction, ByteView name);
Result<std::optional<RedisLibrary>> ReadLibrary(RedisTransaction& transaction, ByteView name);
/// By name.
Result<std::vector<RedisLibrary>> ReadLibraries(RedisTransaction& transaction);

/// A Redis error if one of its functions exists. Requires: it does not exist itself.
Status WriteLibrary(RedisTransaction& transaction, const RedisLibrary& library);
Status EraseLibrary(RedisTransaction& transaction, const RedisLibrary& library);
/// Also malformed ones.
Status EraseLibraries(RedisTransaction& transaction);

}  // namespace orrery
