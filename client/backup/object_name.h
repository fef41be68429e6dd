#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "runtime/base/status.h"

namespace orrery::backup {

/// The length limits of one segment of a name, and of a whole name. They leave space for a temporary file's suffix, and
/// for a prefix in an S3 key.
inline constexpr size_t kSegmentBytesMax = 200;
inline constexpr size_t kObjectNameBytesMax = 500;

/// kInvalidArgument, with the cause, unless `name` follows the rule of ObjectStore and the limits above. The segments
/// "." and ".." are refused.
Status CheckObjectName(std::string_view name);
/// Like CheckObjectName, but also accepts "", the top folder.
Status CheckFolderName(std::string_view folder);

/// Returns "folder/name". If either part is empty, returns the other.
std::string JoinNames(std::string_view folder, std::string_view name);

}  // namespace orrery::backup
