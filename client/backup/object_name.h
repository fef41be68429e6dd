#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "runtime/base/status.h"

namespace orrery::backup {

/// These leave room for a temporary file's suffix in a file name, and for a prefix in an S3 key.
inline constexpr size_t kSegmentBytesMax = 200;
inline constexpr size_t kObjectNameBytesMax = 500;

/// kInvalidArgument, with the cause, unless `name` follows the rule of ObjectStore and the limits above. The segments
/// "." and ".." are refused.
Status CheckObjectName(std::string_view name);
/// The same, but accepts "", the top folder.
Status CheckFolderName(std::string_view folder);

/// "folder/name", or the one that is not empty.
std::string JoinNames(std::string_view folder, std::string_view name);

}  // namespace orrery::backup
