#pragma once

#include <string>

namespace orrery {

/// Creates an empty file with mode 0600, unless something has that name. For a library that would create it with a
/// wider mode, but keeps the mode of one that exists. Errors are left to that library's own attempt. Blocks.
void CreatePrivateFile(const std::string& path);

}  // namespace orrery
