#pragma once

#include <vector>

#include "api/keys/keys.h"
#include "runtime/base/span_set.h"

namespace orrery {

/// Returns the rows of a keyspace's raw and transactional keys that begin with `prefix`, as the scope of a backup.
/// Requires: `prefix` is not empty, and does not end in 0xff.
inline std::vector<KeySpan> ScopeOfPrefix(Keyspace keyspace, ByteView prefix) {
  std::vector<KeySpan> scope;
  for (const KeyMode mode : {KeyMode::kRaw, KeyMode::kTransactional}) {
    scope.push_back({.begin = RowKey(mode, keyspace, prefix), .end = RowKey(mode, keyspace, SpanOfPrefix(prefix).end)});
  }
  return scope;
}

}  // namespace orrery
