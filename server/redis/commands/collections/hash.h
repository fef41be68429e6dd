#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "server/redis/commands/collections/collection.h"

namespace orrery {

/// Reads and changes the fields of a hash for one command. Functions with a result suspend, and return the
/// transaction's errors.
class RedisHash {
 public:
  /// The state of one field. The functions that change the field also update this.
  struct Field {
    std::optional<Bytes> value = {};  ///< Nothing: there is none, or it has expired. Empty after Set().
    uint64_t expires_ms = 0;          ///< 0: never.
    bool is_stored = false;           ///< Also if it has expired.
  };

  /// The key that is word 1; an empty one if there is none. An error if it is of another type.
  static Result<RedisHash> Find(RedisCall& call);
  /// The same for a command that may create it.
  static Result<RedisHash> FindOrMake(RedisCall& call);

  Result<Field> Lookup(const Bytes& name);
  /// An entry for each. Requires: at most kRedisRowsPerRead.
  Result<std::map<Bytes, Field>> Lookup(const std::vector<Bytes>& names);

  /// Shows `visit` the fields that the command's words from `first` on name, in their order.
  Status ForEachNamed(size_t first, FunctionRef<Status(const Bytes& name, Field& field)> visit);

  // `field` is what Lookup() has returned for `name`. An expiry is 0, or has not passed; it is refused with a Redis
  // error before cluster version 3.
  Status Set(const Bytes& name, Field& field, Bytes value, uint64_t expires_ms = 0);
  /// These two require that it has a value.
  Status SetExpiry(const Bytes& name, Field& field, uint64_t expires_ms);
  Status Erase(const Bytes& name, Field& field);
  /// The last step. Writes nothing if nothing has changed.
  Status Save();

 private:
  RedisHash(RedisCall& call, std::optional<RedisCollection> rows) : call_(&call), rows_(std::move(rows)) {}
  Status AddExpiries(const std::vector<Bytes>& names, FunctionRef<Field&(const Bytes&)> field_of);

  RedisCall* call_;
  std::optional<RedisCollection> rows_;  ///< Its record counts the changes so far.
  uint64_t added_ = 0;
  uint64_t changes_ = 0;
  bool has_dropped_expiry_ = false;
};

/// The error for an expiry of a field before cluster version 3.
inline constexpr std::string_view kRedisFieldExpiryRefusal =
    "ERR expiries of hash fields need `orrery ctl upgrade finalize`, and redis.simple_layout off";

}  // namespace orrery
