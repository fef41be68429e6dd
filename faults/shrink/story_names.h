#pragma once

#include <string>
#include <string_view>

#include "faults/capsule/capsule.h"

/// Rewrites what traces and witnesses say into the names that a story uses. All other text stays as it is.
namespace orrery::faults {

/// Decodes the hexadecimal borders of regions: "[7200000061000000fc, ) epoch" becomes "[raw:a, end) epoch". Keys are
/// escaped; a keyspace other than the default appears as in "txn@5:a".
std::string WithReadableBorders(std::string text);

/// Replaces the machines "client5" among a fault's targets by the clients that run there: "bank1/client2", or
/// "bank1/clients" where a workload's clients share a process.
std::string WithClientNames(const Capsule& capsule, std::string_view fault);

}  // namespace orrery::faults
