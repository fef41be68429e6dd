#include "client/backup/object_name.h"

#include <fmt/format.h>

#include <algorithm>

#include "runtime/base/bytes.h"

namespace orrery::backup {
namespace {

bool IsNameCharacter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
}

}  // namespace

Status CheckObjectName(std::string_view name) {
  const auto invalid = [&](std::string_view cause) {
    return Status(StatusCode::kInvalidArgument, fmt::format("the name \"{}\" {}", Printable(name), cause));
  };
  if (name.size() > kObjectNameBytesMax) return invalid(fmt::format("is longer than {} bytes", kObjectNameBytesMax));
  for (size_t begin = 0; begin <= name.size();) {
    const std::string_view segment = name.substr(begin, name.find('/', begin) - begin);
    if (segment.empty()) return invalid("has an empty segment");
    if (segment == "." || segment == "..") return invalid(fmt::format("has the segment \"{}\"", segment));
    if (segment.size() > kSegmentBytesMax) {
      return invalid(fmt::format("has a segment longer than {} bytes", kSegmentBytesMax));
    }
    if (!std::all_of(segment.begin(), segment.end(), IsNameCharacter)) {
      return invalid("may contain only letters, digits, '.', '_', '-' and '/'");
    }
    begin += segment.size() + 1;
  }
  return Status::Ok();
}

Status CheckFolderName(std::string_view folder) {
  return folder.empty() ? Status::Ok() : CheckObjectName(folder);
}

std::string JoinNames(std::string_view folder, std::string_view name) {
  return fmt::format("{}{}{}", folder, folder.empty() || name.empty() ? "" : "/", name);
}

}  // namespace orrery::backup
