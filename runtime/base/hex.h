#pragma once

#include <optional>
#include <string>

#include "runtime/base/bytes.h"

namespace orrery {

/// Encodes each byte as two lowercase hexadecimal digits, such as "0aff".
std::string Hex(ByteView bytes);
/// "0AFF".
std::string UpperHex(ByteView bytes);
/// The inverse of both. Nullopt for an odd length, or for any character that is not a hexadecimal digit.
std::optional<Bytes> FromHex(std::string_view text);

}  // namespace orrery
