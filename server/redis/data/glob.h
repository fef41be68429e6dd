#pragma once

#include "runtime/base/bytes.h"

namespace orrery {

/// Returns true if the whole of `text` matches `pattern`, which may use * ? [abc] [^a-z] and backslash escapes. May
/// yield.
bool MatchesGlob(ByteView pattern, ByteView text);

}  // namespace orrery
