#pragma once

#include <optional>

#include "server/redis/data/redis_transaction.h"

/// Stores the texts of scripts by their SHA-1, in rows that every store reads, and that need no grant. All functions
/// suspend, and fail as RedisTransaction does.
namespace orrery {

/// The stored text of a script, and how it came to be stored.
struct StoredScript {
  /// By SCRIPT LOAD. Others came by EVAL, and may be displaced by later ones.
  bool loaded = false;
  /// Written by this very transaction, which may yet fail.
  bool uncommitted = false;
  Bytes text;
};

/// nullopt: there is none, or its row is malformed.
Result<std::optional<StoredScript>> ReadScript(RedisTransaction& transaction, const Bytes& sha);
Status WriteScript(RedisTransaction& transaction, const Bytes& sha, const Bytes& text, bool loaded);
Status EraseScripts(RedisTransaction& transaction);
/// All that begin with `prefix` and go on with a letter or a digit.
Status EraseCodeRows(RedisTransaction& transaction, ByteView prefix);

}  // namespace orrery
