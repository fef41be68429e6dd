#pragma once

#include <string>
#include <vector>

#include "runtime/base/status.h"

namespace orrery::faults {

/// Creates a folder and its parents, unless it exists. Errors: SystemError().
Status MakeFolder(const std::string& path);

/// "PATH/NAME" for each entry, sorted. A folder that does not exist is empty. Errors: SystemError().
Result<std::vector<std::string>> ListFolder(const std::string& path);

/// "FOLDER/NAME" for the first of `folders` that has such a file. Empty if none has.
std::string FindInFolders(const std::vector<std::string>& folders, const std::string& name);

}  // namespace orrery::faults
