#pragma once

#include <map>
#include <string>

#include "runtime/base/bytes.h"
#include "runtime/base/function_ref.h"
#include "server/redis/data/layout.h"

namespace orrery {

/// Calls `visit` once for each key that has a record or other rows, with the place of its record and the parts of that.
/// It does not look at each row. `visit` must not change `rows`.
void ForEachRedisKey(const std::map<Bytes, Bytes>& rows, FunctionRef<void(const Bytes&, const RedisPlaceParts&)> visit);

/// Recomputes everything that Redis keys store about their own rows: counts, list positions, the score index and its
/// gaps, stream bounds, and the consumer counts, spans and owner index of groups. `rows` are all stored rows; those
/// that belong to no current key are ignored. Describes the first difference; empty if there is none. May yield.
std::string CheckRedisRows(const std::map<Bytes, Bytes>& rows);

}  // namespace orrery
