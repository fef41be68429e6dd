#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace orrery {

/// Parses a text such as "512MiB", "1.5 GB" or "30s" into a number of `unit`, which is "bytes" or "ms". Letters may
/// have either case. Returns nullopt for another unit, a text without a known suffix, and a value that is not whole or
/// needs more than 63 bits.
std::optional<int64_t> ParseQuantity(std::string_view text, std::string_view unit);

/// What ParseQuantity accepts, to follow "must be "; empty for a unit without suffixes.
std::string_view QuantityRule(std::string_view unit);

}  // namespace orrery
