#pragma once

#include <string>

#include "runtime/base/status.h"

namespace orrery::cli {

/// ReadWholeFile() of a file that the user named: every failure is kInvalidArgument.
Result<std::string> ReadInputFile(const std::string& path);
/// The same for a text, as UTF-8 without a byte-order mark. A file without such a mark is returned as it is.
Result<std::string> ReadTextFile(const std::string& path);
/// The first line of that, without its end.
Result<std::string> ReadFirstLine(const std::string& path);

}  // namespace orrery::cli
