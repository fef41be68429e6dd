#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace orrery {

/// The number that a text such as "512MiB", "1.5 GB" or "30s" stands for, in `unit`: "bytes" or "ms". Letters may have
/// either case. nullopt for another unit, a text without a known suffix, and a value that is not whole or needs more
/// than 63 bits.
std::optional<int64_t> ParseQuantity(std::string_view text, std::string_view unit);

/// What ParseQuantity accepts, to follow "must be "; empty for a unit without suffixes.
std::string_view QuantityRule(std::string_view unit);

}  // namespace orrery
