#include "pd/state/command.h"

#include <algorithm>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

constexpr uint8_t kCommandVersion = 1;

bool MayBeLate(const PdCommand& command) {
  return command.decided_on || std::all_of(command.records.begin(), command.records.end(), OnlyGrows);
}

}  // namespace

bool OnlyGrows(const PdRecord& record) {
  return std::holds_alternative<IdsBelow>(record) || std::holds_alternative<TimestampsBelow>(record) ||
         std::holds_alternative<Region>(record);
}

Bytes EncodePdCommand(const PdCommand& command) {
  ORRERY_ASSERT(MayBeLate(command));
  Bytes bytes;
  Encoder out(bytes);
  out.Fixed8(kCommandVersion).Varint(command.decided_on ? command.decided_on->value() + 1 : 0);
  out.Varint(command.records.size());
  for (const PdRecord& record : command.records) {
    out.LengthPrefixed(RecordName(record)).LengthPrefixed(EncodeRecord(record));
  }
  return bytes;
}

Result<PdCommand> DecodePdCommand(ByteView bytes) {
  Decoder in(bytes);
  const uint8_t version = in.Fixed8();
  if (in.ok() && version != kCommandVersion) {
    return Status(StatusCode::kVersionMismatch,
                  "command of the placement driver has format " + std::to_string(version) + ", known is 1");
  }
  PdCommand command;
  if (const uint64_t decided_on = in.Varint(); decided_on > 0) command.decided_on = LogIndex(decided_on - 1);
  const uint64_t count = in.Varint();
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    const ByteView name = in.LengthPrefixed();
    const ByteView value = in.LengthPrefixed();
    if (!in.ok()) break;
    ORRERY_ASSIGN_OR_RETURN(PdRecord record, DecodeRecord(name, value));
    command.records.push_back(std::move(record));
  }
  ORRERY_RETURN_IF_ERROR(in.Finish("command of the placement driver"));
  if (!MayBeLate(command)) {
    return Status(StatusCode::kCorruption, "command of the placement driver does not say what it was decided on");
  }
  return command;
}

}  // namespace orrery
