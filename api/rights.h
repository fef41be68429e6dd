#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "runtime/base/bytes.h"

namespace orrery {

enum class DataKind : uint8_t { kRaw, kTransactional, kRedis, kChannel };

/// A set of keys that are ordered among each other.
struct DataScope {
  DataKind kind = DataKind::kRaw;
  uint32_t id = 0;  ///< The keyspace; for kRedis the database; 0 for kChannel.
};

/// Bits.
using Permissions = uint8_t;
inline constexpr Permissions kMayRead = 1;
inline constexpr Permissions kMayWrite = 2;
inline constexpr Permissions kMayAdminister = 4;

/// What one user may do: the union of its grants. A value; nothing here suspends. Keys are those of the user, without
/// mode and keyspace. The Check functions return Ok or AccessDenied, which names the user and what it lacks.
class Rights {
 public:
  /// Without any grant.
  explicit Rights(std::string user) : user_(std::move(user)) {}

  /// `id`: as in DataScope; nullopt for all.
  void Add(DataKind kind, std::optional<uint32_t> id, ByteView prefix, Permissions permissions);
  void MakeClusterAdmin() { cluster_admin_ = true; }

  const std::string& user() const { return user_; }
  /// Every check passes.
  bool cluster_admin() const { return cluster_admin_; }

  /// Whether it has all of `wanted`.
  bool AllowsKey(DataScope scope, ByteView key, Permissions wanted) const;
  /// Whether it has any of `any_of` on some key of `kind`, within `id` if that is given.
  bool AllowsSome(DataKind kind, std::optional<uint32_t> id, Permissions any_of) const;

  Status CheckKey(DataScope scope, ByteView key, Permissions wanted) const;
  /// For all keys in [begin, end). An empty `end` is the end of the scope. A reversed range counts as the whole scope.
  Status CheckRange(DataScope scope, ByteView begin, ByteView end, Permissions wanted) const;
  Status CheckPrefix(DataScope scope, ByteView prefix, Permissions wanted) const;
  Status CheckClusterAdmin() const;
  /// Whether it has every grant of `earlier`, in the same order. So it may be false although no permission was lost,
  /// but it is never true when one was.
  bool HasGrantsOf(const Rights& earlier) const;

 private:
  struct Span {
    DataKind kind;
    std::optional<uint32_t> id;
    Bytes begin;
    Bytes end;  ///< Empty: unbounded.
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
