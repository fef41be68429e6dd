#pragma once

#include <map>
#include <string>

#include "runtime/base/bytes.h"

namespace orrery {

/// Recomputes everything that Redis keys store about their own rows: counts, list positions, the score index and its
/// gaps, stream bounds, and the consumer counts, spans and owner index of groups. `rows` are all stored rows; those
/// that belong to no current key are ignored. Describes the first difference; empty if there is none. May yield.
std::string CheckRedisRows(const std::map<Bytes, Bytes>& rows);

}  // namespace orrery
