#include "cli/common/input_file.h"

#include "cli/common/text_decoder.h"
#include "runtime/base/text.h"
#include "runtime/real/whole_file.h"

namespace orrery::cli {

Result<std::string> ReadInputFile(const std::string& path) {
  Result<std::string> content = ReadWholeFile(path);
  if (!content.ok()) return Status(StatusCode::kInvalidArgument, std::string(content.status().message()));
  return content;
}

Result<std::string> ReadTextFile(const std::string& path) {
  ORRERY_ASSIGN_OR_RETURN(std::string content, ReadInputFile(path));
  TextDecoder decoder;
  // A password may be any bytes.
  if (std::string text; decoder.Decode(content, text).ok() && decoder.Decode("", text).ok()) content = std::move(text);
  return std::string(WithoutByteOrderMark(content));
}

Result<std::string> ReadFirstLine(const std::string& path) {
  ORRERY_ASSIGN_OR_RETURN(const std::string text, ReadTextFile(path));
  return text.substr(0, text.find_first_of("\r\n"));
}

}  // namespace orrery::cli
