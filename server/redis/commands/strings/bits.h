#pragma once

#include <cstdint>

#include "runtime/base/bytes.h"

/// Strings as rows of bits. The first bit is the highest of the first byte. Counting and searching may yield.
namespace orrery {

/// False behind the end.
bool BitAt(ByteView value, uint64_t index);
/// Requires: there is such a bit.
void SetBitAt(Bytes& value, uint64_t index, bool bit);
/// How many of the bits from `begin` up to `end` are set. Requires: they are there.
uint64_t CountBits(ByteView value, uint64_t begin, uint64_t end);
/// The first of them that is `bit`; `end`: none is. Requires: they are there.
uint64_t FindBit(ByteView value, uint64_t begin, uint64_t end, bool bit);

/// Where a bit stands, as words say it. kInvalidArgument with Redis' words, also where no string is so long.
/// `field_bits`: "#3" is the place behind three fields of this size; 0: there is no such form.
Result<uint64_t> ParseBitOffset(ByteView text, uint64_t field_bits = 0);

}  // namespace orrery
