#pragma once

#include "runtime/base/bytes.h"

namespace orrery {

/// Whether the whole of `text` is what a pattern describes: * ? [abc] [^a-z] and a backslash. May yield.
bool MatchesGlob(ByteView pattern, ByteView text);

}  // namespace orrery
