#include "raft/region/log/entry.h"

#include <cstring>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

constexpr uint8_t kFormat = 2;

size_t VarintSize(uint64_t value) {
  size_t size = 1;
  for (; value >= 0x80; value >>= 7) ++size;
  return size;
}

char* PutVarint(char* out, uint64_t value) {
  for (; value >= 0x80; value >>= 7) *out++ = static_cast<char>(value | 0x80);
  *out++ = static_cast<char>(value);
  return out;
}

}  // namespace

size_t EntrySize(uint64_t region_version, const std::vector<Bytes>& commands) {
  size_t size = 1 + VarintSize(region_version) + VarintSize(commands.size());
  for (const Bytes& command : commands) size += VarintSize(command.size()) + command.size();
  return size;
}

void EncodeEntryTo(uint64_t region_version, const std::vector<Bytes>& commands, char* out) {
  ORRERY_ASSERT(!commands.empty());
  ORRERY_ASSERT(commands.size() <= kCommandsPerEntryMax);
  *out++ = static_cast<char>(kFormat);
  out = PutVarint(out, region_version);
  out = PutVarint(out, commands.size());
  for (const Bytes& command : commands) {
    out = PutVarint(out, command.size());
    std::memcpy(out, command.data(), command.size());
    out += command.size();
  }
}

EntryReader::EntryReader(ByteView payload) : decoder_(payload) {
  if (payload.empty()) return;
  const uint8_t format = decoder_.Fixed8();
  if (format != kFormat) {
    status_ = Status(StatusCode::kVersionMismatch, "entry has format " + std::to_string(format) + ", known is 2");
    return;
  }
  region_version_ = decoder_.Varint();
  count_ = decoder_.Varint();
  if (!decoder_.ok() || count_ == 0 || count_ > kCommandsPerEntryMax) {
    count_ = 0;
    status_ = Status(StatusCode::kCorruption, "entry: impossible count of commands");
  }
}

bool EntryReader::Next() {
  if (!status_.ok()) return false;
  if (read_ == count_) {
    if (!decoder_.AtEnd()) status_ = Status(StatusCode::kCorruption, "entry: bytes behind its last command");
    return false;
  }
  ++read_;
  command_ = decoder_.LengthPrefixed();
  if (!decoder_.ok()) status_ = Status(StatusCode::kCorruption, "entry: truncated");
  return status_.ok();
}

}  // namespace orrery
