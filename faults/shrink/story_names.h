#pragma once

#include <string>

/// Rewrites what traces and witnesses say into the names that a story uses. All other text stays as it is.
namespace orrery::faults {

/// Decodes the hexadecimal borders of regions: "[7200000061000000fc, ) epoch" becomes "[raw:a, end) epoch". Keys are
/// escaped; a keyspace other than the default appears as in "txn@5:a".
std::string WithReadableBorders(std::string text);

}  // namespace orrery::faults
