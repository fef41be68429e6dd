#include "server/redis/commands/dump/packs.h"

#include <algorithm>
#include <bit>

#include "runtime/fiber/long_work.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/dump/rdb.h"

namespace orrery {
namespace {

constexpr char kPackEnd = '\xff';
constexpr size_t kListpackHeadBytes = 6;
constexpr size_t kZiplistHeadBytes = 10;
constexpr uint8_t kListpackString32 = 0xf0;
constexpr uint8_t kListpackInteger64 = 0xf4;

/// An entry of a listpack ends with its length, seven bits to a byte. This is the fewest bytes that hold it.
size_t TrailerBytesOf(size_t entry_bytes) {
  return (static_cast<size_t>(std::bit_width(entry_bytes | 1)) + 6) / 7;
}

/// Before Redis 8.8 and Valkey 9.1, the trailers of these lengths began with a needless zero.
bool HasPaddedTrailer(size_t entry_bytes) {
  return entry_bytes == 16383 || entry_bytes == 2097151 || entry_bytes == 268435455;
}

}  // namespace

RdbPackReader::RdbPackReader(RdbPack kind, ByteView bytes) : kind_(kind), in_(bytes) {
  if (kind == RdbPack::kIntset) {
    integer_bytes_ = in_.Fixed32();
    const uint64_t count = in_.Fixed32();
    is_malformed_ = (integer_bytes_ != 2 && integer_bytes_ != 4 && integer_bytes_ != 8) ||
                    count * integer_bytes_ != in_.remaining();
    return;
  }
  is_malformed_ = in_.Fixed32() != bytes.size() || !bytes.ends_with(kPackEnd);
  if (!ok()) return;
  in_ = Decoder(bytes.substr(0, bytes.size() - 1));
  in_.Raw(kind == RdbPack::kListpack ? kListpackHeadBytes : kZiplistHeadBytes);
}

Bytes RdbPackReader::NextOfListpack() {
  const size_t before = in_.remaining();
  const uint8_t first = in_.Fixed8();
  Bytes entry;
  if (first < 0x80) {
    entry = std::to_string(first);
  } else if (first < 0xc0) {
    entry = in_.Raw(first & 63);
  } else if (first < 0xe0) {
    const int bits = (first & 31) << 8 | in_.Fixed8();
    entry = std::to_string(bits < 4096 ? bits : bits - 8192);
  } else if (first <= kListpackString32) {
    entry = in_.Raw(first == kListpackString32 ? in_.Fixed32() : (first & size_t{15}) << 8 | in_.Fixed8());
  } else if (first <= kListpackInteger64) {
    entry =
        std::to_string(ReadSignedLittleEndian(in_, first == kListpackInteger64 ? 8 : first - kListpackString32 + 1));
  } else {
    is_malformed_ = true;
  }
  const size_t entry_bytes = before - in_.remaining();
  if (in_.Raw(TrailerBytesOf(entry_bytes)).starts_with('\0') && HasPaddedTrailer(entry_bytes)) in_.Fixed8();
  return entry;
}

Bytes RdbPackReader::NextOfZiplist() {
  constexpr std::pair<uint8_t, size_t> kIntegerBytes[] = {{0xfe, 1}, {0xc0, 2}, {0xf0, 3}, {0xd0, 4}, {0xe0, 8}};
  if (in_.Fixed8() == 0xfe) in_.Fixed32();  // The length of the entry before.
  const uint8_t first = in_.Fixed8();
  if (first < 0x40) return Bytes(in_.Raw(first));
  if (first < 0x80) return Bytes(in_.Raw((first & size_t{63}) << 8 | in_.Fixed8()));
  if (first < 0xc0) return Bytes(in_.Raw(ReadBigEndian(in_, 4)));
  for (const auto& [code, bytes] : kIntegerBytes) {
    if (first == code) return std::to_string(ReadSignedLittleEndian(in_, bytes));
  }
  is_malformed_ |= first < 0xf1 || first > 0xfd;
  return std::to_string(first - 0xf1);
}

Bytes RdbPackReader::Next() {
  if (!ok()) return {};
  Bytes entry = kind_ == RdbPack::kListpack  ? NextOfListpack()
                : kind_ == RdbPack::kZiplist ? NextOfZiplist()
                                             : std::to_string(ReadSignedLittleEndian(in_, integer_bytes_));
  YieldAfterWork(WorkOfBytes(entry.size()));
  return entry;
}

int64_t RdbPackReader::NextInteger() {
  const std::optional<int64_t> number = ParseInteger(Next());
  is_malformed_ |= !number;
  return number.value_or(0);
}

void ListpackWriter::EndEntry(size_t begin) {
  const size_t bytes = entries_.size() - begin;
  const size_t trailer = TrailerBytesOf(bytes) + (HasPaddedTrailer(bytes) ? 1 : 0);  // As Redis 7 reads it.
  for (size_t i = 0; i < trailer; ++i)
    entries_ += static_cast<char>((bytes >> 7 * (trailer - 1 - i) & 127) | (i > 0 ? 128 : 0));
  ++count_;
  YieldAfterWork(WorkOfBytes(bytes));
}

void ListpackWriter::Add(ByteView bytes) {
  const size_t begin = entries_.size();
  Encoder out(entries_);
  if (bytes.size() < 64) {
    out.Fixed8(static_cast<uint8_t>(0x80 | bytes.size()));
  } else {
    out.Fixed8(kListpackString32).Fixed32(static_cast<uint32_t>(bytes.size()));
  }
  out.Raw(bytes);
  EndEntry(begin);
}

void ListpackWriter::AddInteger(int64_t number) {
  const size_t begin = entries_.size();
  Encoder out(entries_);
  if (number >= 0 && number < 128) {
    out.Fixed8(static_cast<uint8_t>(number));
  } else {
    out.Fixed8(kListpackInteger64).Fixed64(static_cast<uint64_t>(number));
  }
  EndEntry(begin);
}

void ListpackWriter::Append(const ListpackWriter& other) {
  entries_ += other.entries_;
  count_ += other.count_;
  YieldAfterWork(WorkOfBytes(other.size()));
}

Bytes ListpackWriter::Finish() const {
  const size_t count = std::min<size_t>(count_, UINT16_MAX);  // The greatest means: unknown.
  Bytes bytes;
  Encoder out(bytes);
  out.Fixed32(static_cast<uint32_t>(kListpackHeadBytes + size() + 1));
  out.Fixed8(static_cast<uint8_t>(count)).Fixed8(static_cast<uint8_t>(count >> 8)).Raw(entries_).Raw({&kPackEnd, 1});
  YieldAfterWork(WorkOfBytes(size()));
  return bytes;
}

}  // namespace orrery
