#pragma once

#include <string>

#include "runtime/base/bytes.h"

namespace orrery {

/// Returns Printable() in double quotes; a double quote inside becomes \x22. A last blank becomes \x20, so that a
/// search for `key "` does not find the end of a value.
std::string QuotedText(ByteView bytes, size_t bytes_max = 200);
/// `word` as one argument of a POSIX shell: as it is if it has only letters, digits and "/._-", else in single quotes.
std::string QuoteForShell(std::string_view word);

}  // namespace orrery
