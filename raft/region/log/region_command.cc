#include "raft/region/log/region_command.h"

namespace orrery {
namespace {

constexpr uint8_t kVersion = 1;

}  // namespace

Bytes EncodeRegionCommand(const RegionCommand& command) {
  Bytes bytes;
  Encoder encoder(bytes);
  encoder.Fixed8(kVersion).Fixed8(static_cast<uint8_t>(command.kind));
  switch (command.kind) {
    case RegionCommandKind::kHashState: break;
    case RegionCommandKind::kVerifyHash: encoder.Varint(command.index.value()).Fixed64(command.hash); break;
    case RegionCommandKind::kEndFill:
    case RegionCommandKind::kCompactLog: encoder.Varint(command.index.value()); break;
    case RegionCommandKind::kSplit:
      encoder.Varint(command.version).Varint(command.parts.size());
      for (const SplitPart& part : command.parts) encoder.Varint(part.region.value()).LengthPrefixed(part.end);
      break;
    case RegionCommandKind::kMerge:
      encoder.Varint(command.version).Fixed8(static_cast<uint8_t>(command.merge_step));
      encoder.Raw(EncodeMergeAttempt(command.merge));
      break;
  }
  return bytes;
}

Result<RegionCommand> DecodeRegionCommand(ByteView bytes) {
  Decoder decoder(bytes);
  const uint8_t version = decoder.Fixed8();
  if (decoder.ok() && version != kVersion) {
    return Status(StatusCode::kVersionMismatch, "region command has format " + std::to_string(version));
  }
  RegionCommand command;
  command.kind = static_cast<RegionCommandKind>(decoder.Fixed8());
  switch (command.kind) {
    case RegionCommandKind::kHashState: break;
    case RegionCommandKind::kVerifyHash:
      command.index = LogIndex(decoder.Varint());
      command.hash = decoder.Fixed64();
      break;
    case RegionCommandKind::kEndFill:
    case RegionCommandKind::kCompactLog: command.index = LogIndex(decoder.Varint()); break;
    case RegionCommandKind::kSplit: {
      command.version = decoder.Varint();
      const uint64_t count = decoder.Varint();
      for (uint64_t i = 0; i < count && decoder.ok(); ++i) {
        SplitPart part;
        part.region = RegionId(decoder.Varint());
        part.end = Bytes(decoder.LengthPrefixed());
        command.parts.push_back(std::move(part));
      }
      break;
    }
    case RegionCommandKind::kMerge: {
      command.version = decoder.Varint();
      command.merge_step = static_cast<MergeStep>(decoder.Fixed8());
      if (command.merge_step < MergeStep::kExpect || command.merge_step > MergeStep::kRelease) {
        return Status(StatusCode::kCorruption, "region command: unknown step of a merge");
      }
      ORRERY_ASSIGN_OR_RETURN(command.merge, DecodeMergeAttempt(decoder.Rest()));
      break;
    }
    default: return Status(StatusCode::kCorruption, "region command: unknown kind");
  }
  ORRERY_RETURN_IF_ERROR(decoder.Finish("region command"));
  return command;
}

}  // namespace orrery
