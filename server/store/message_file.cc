#include "server/store/message_file.h"

#include <algorithm>
#include <cstdint>

#include "runtime/disk.h"

namespace orrery {
namespace {

constexpr uint8_t kMessageFileFormat = 1;
constexpr size_t kMessageFileBytesMax = size_t{64} << 20;

}  // namespace

Result<Bytes> ReadMessageFile(Disk& disk, std::string_view name) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes bytes, disk.ReadFile(name, kMessageFileBytesMax));
  const ByteView body = ByteView(bytes).substr(0, bytes.size() - std::min(bytes.size(), sizeof(uint32_t)));
  if (body.empty() || Decoder(ByteView(bytes).substr(body.size())).Fixed32() != Crc32c(body)) {
    return Status(StatusCode::kCorruption, "checksum mismatch");
  }
  if (body.front() != kMessageFileFormat) return Status(StatusCode::kVersionMismatch, "unknown format");
  return Bytes(body.substr(1));
}

Status WriteMessageFile(Disk& disk, std::string_view name, ByteView message) {
  Bytes bytes;
  Encoder encoder(bytes);
  encoder.Fixed8(kMessageFileFormat).Raw(message);
  encoder.Fixed32(Crc32c(bytes));
  return disk.WriteFileDurably(name, bytes);
}

}  // namespace orrery
