#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "runtime/base/bytes.h"

namespace orrery {

/// The kinds of data on which permissions are granted.
enum class DataKind : uint8_t { kRaw, kTransactional, kRedis, kChannel };

/// One ordered set of keys: the raw or transactional keys of a keyspace, a Redis database, or the Redis channels.
struct DataScope {
  DataKind kind = DataKind::kRaw;
  uint32_t id = 0;  ///< The keyspace number; the database number for kRedis; 0 for kChannel.
};

/// A bit set of kMayRead, kMayWrite and kMayAdminister.
using Permissions = uint8_t;
inline constexpr Permissions kMayRead = 1;
inline constexpr Permissions kMayWrite = 2;
inline constexpr Permissions kMayAdminister = 4;

/// What one user may do: the union of its grants. It is a plain value, and nothing here suspends. Keys are user keys,
/// without the mode and keyspace prefix. The Check functions return Ok or AccessDenied, which names the user and the
/// missing permission.
class Rights {
 public:
  /// Starts without any grant.
  explicit Rights(std::string user) : user_(std::move(user)) {}

  /// Grants `permissions` on the keys with `prefix`. `id` is as in DataScope, and nullopt means all ids.
  void Add(DataKind kind, std::optional<uint32_t> id, ByteView prefix, Permissions permissions);
  void MakeClusterAdmin() { cluster_admin_ = true; }

  const std::string& user() const { return user_; }
  /// True for a cluster administrator, for whom every check passes.
  bool cluster_admin() const { return cluster_admin_; }

  /// Whether the user has all permissions of `wanted` on `key`.
  bool AllowsKey(DataScope scope, ByteView key, Permissions wanted) const;
  /// Whether the user has any permission of `any_of` on some key of `kind`, within `id` if that is given.
  bool AllowsSome(DataKind kind, std::optional<uint32_t> id, Permissions any_of) const;

  Status CheckKey(DataScope scope, ByteView key, Permissions wanted) const;
  /// Checks all keys in [begin, end). An empty `end` is the end of the scope. A reversed range counts as the whole
  /// scope.
  Status CheckRange(DataScope scope, ByteView begin, ByteView end, Permissions wanted) const;
  Status CheckPrefix(DataScope scope, ByteView prefix, Permissions wanted) const;
  Status CheckClusterAdmin() const;
  /// Whether these rights include every grant of `earlier`, in the same order. It may be false although no permission
  /// was lost, but it is never true when one was.
  bool HasGrantsOf(const Rights& earlier) const;

 private:
  struct Span {
    DataKind kind;
    std::optional<uint32_t> id;
    Bytes begin;
    Bytes end;  ///< The exclusive end; empty if there is none.
    Permissions permissions;

    bool operator==(const Span&) const = default;
  };

  /// The first span that gives `permission`, a single bit, on `key`; null if there is none.
  const Span* Find(DataScope scope, ByteView key, Permissions permission) const;
  bool Covers(DataScope scope, ByteView begin, ByteView end, Permissions permission) const;
  Status Lacks(DataScope scope, Permissions permission, const std::string& keys) const;

  std::string user_;
  bool cluster_admin_ = false;
  std::vector<Span> spans_;
};

}  // namespace orrery
