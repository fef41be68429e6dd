#include "server/redis/commands/dump/rdb.h"

#include <isa-l/crc64.h>

#include <algorithm>

#include "server/redis/data/errors.h"
#include "server/redis/data/redis_transaction.h"

namespace orrery {
namespace {

constexpr size_t kRdbFooterBytes = 10;
constexpr size_t kRdbStepBytes = size_t{64} << 10;
// The first byte of a length or a string. Below these it holds 6 bits of a length, or begins one of 14.
constexpr uint8_t kRdbLength32 = 0x80;
constexpr uint8_t kRdbLength64 = 0x81;
constexpr uint8_t kRdbInteger8 = 0xc0;
constexpr uint8_t kRdbCompressed = 0xc3;

uint64_t ExtendRdbChecksum(uint64_t checksum, ByteView bytes) {
  for (size_t at = 0; at < bytes.size(); at += kRdbStepBytes) {
    const ByteView step = bytes.substr(at, kRdbStepBytes);
    // The library inverts before and after, and Redis does not.
    checksum = ~crc64_jones_refl(~checksum, reinterpret_cast<const unsigned char*>(step.data()), step.size());
    YieldAfterWork(WorkOfBytes(step.size()));
  }
  return checksum;
}

/// LZF: runs of literal bytes, and copies of earlier output. liblzf could not yield in between.
bool ExpandLzf(ByteView compressed, size_t size, Bytes& out) {
  out.reserve(size);
  for (Decoder in(compressed); !in.AtEnd() && in.ok() && out.size() <= size; YieldAfterWork()) {
    const uint8_t control = in.Fixed8();
    size_t length = control >> 5;
    if (length == 0) {
      out += in.Raw(control + size_t{1});
      continue;
    }
    if (length == 7) length += in.Fixed8();
    const size_t back = ((control & size_t{31}) << 8 | in.Fixed8()) + 1;
    if (!in.ok() || back > out.size()) return false;
    for (length += 2; length > 0; --length) out += out[out.size() - back];
  }
  return out.size() == size;
}

}  // namespace

Status RedisBadPayload() {
  return RedisError("ERR Bad data format");
}

uint64_t ReadBigEndian(Decoder& in, size_t bytes) {
  uint64_t number = 0;
  for (; bytes > 0; --bytes) number = number << 8 | in.Fixed8();
  return number;
}

int64_t ReadSignedLittleEndian(Decoder& in, size_t bytes) {
  uint64_t number = 0;
  for (size_t i = 0; i < bytes; ++i) number = number >> 8 | uint64_t{in.Fixed8()} << 56;
  return static_cast<int64_t>(number) >> (64 - 8 * bytes);
}

void RdbWriter::Length(uint64_t length) {
  const size_t bytes = length < 64 ? 1 : length < 16384 ? 2 : length <= UINT32_MAX ? 4 : 8;
  Bytes encoded = NumberBytes(bytes == 2 ? length | 0x4000 : length).substr(8 - bytes);
  if (bytes > 2) encoded.insert(encoded.begin(), static_cast<char>(bytes == 4 ? kRdbLength32 : kRdbLength64));
  Raw(encoded);
}

void RdbWriter::String(ByteView bytes) {
  Length(bytes.size());
  Raw(bytes);
}

void RdbWriter::Fixed64(uint64_t number) {
  Bytes encoded;
  Encoder(encoded).Fixed64(number);
  Raw(encoded);
}

void RdbWriter::AddFooter(RdbVersion version) {
  Raw(Bytes{static_cast<char>(version), '\0'});
  uint64_t checksum = 0;
  for (size_t at = 0; at < size(); at += bytes_.PieceAt(at).size()) {
    checksum = ExtendRdbChecksum(checksum, bytes_.PieceAt(at));
  }
  Fixed64(checksum);
}

void RdbWriter::Reply(RdbVersion version, RespWriter& reply) {
  AddFooter(version);
  reply.BeginBulk(size());
  for (size_t at = 0; at < size(); at += bytes_.PieceAt(at).size()) reply.BulkPiece(bytes_.PieceAt(at));
  reply.EndBulk();
  bytes_.Clear();
}

Bytes RdbWriter::Seal(RdbVersion version) {
  AddFooter(version);
  return bytes_.out();
}

/// Any version is taken: a new format of a value gets a new type.
Result<RdbReader> RdbReader::Open(ByteView payload, RedisTransaction& transaction) {
  const size_t body_bytes = payload.size() - std::min(payload.size(), kRdbFooterBytes);
  Decoder footer(payload.substr(body_bytes));
  const auto version = static_cast<uint16_t>(ReadSignedLittleEndian(footer, 2));
  if (footer.Fixed64() != ExtendRdbChecksum(0, payload.substr(0, body_bytes + 2)) || !footer.ok()) {
    return RedisError("ERR DUMP payload version or checksum are wrong");
  }
  return RdbReader(payload.substr(0, body_bytes), version, transaction);
}

uint64_t RdbReader::LengthAfter(uint8_t first) {
  if (first < 64) return first;
  if (first < kRdbLength32) return (first & uint64_t{63}) << 8 | in_.Fixed8();
  is_malformed_ |= first > kRdbLength64;
  return is_malformed_ ? 0 : ReadBigEndian(in_, first == kRdbLength32 ? 4 : 8);
}

uint64_t RdbReader::Length() {
  YieldAfterWork();
  return LengthAfter(in_.Fixed8());
}

Result<Bytes> RdbReader::CompressedString() {
  constexpr uint64_t kExpansionMax = 88;  // 264 bytes from three.
  const uint64_t compressed_bytes = Length();
  const uint64_t size = Length();
  const ByteView compressed = Raw(compressed_bytes);
  if (!ok() || size > kExpansionMax * compressed.size()) return RedisBadPayload();
  ORRERY_RETURN_IF_ERROR(transaction_->Hold(size));
  Bytes bytes;
  if (!ExpandLzf(compressed, size, bytes)) return RedisBadPayload();
  return bytes;
}

Result<Bytes> RdbReader::String() {
  const uint8_t first = in_.Fixed8();
  if (first == kRdbCompressed) return CompressedString();
  const bool is_integer = first >= kRdbInteger8 && first < kRdbCompressed;
  Bytes bytes = is_integer ? std::to_string(ReadSignedLittleEndian(in_, size_t{1} << (first - kRdbInteger8))) : "";
  const ByteView stored = is_integer ? ByteView() : Raw(LengthAfter(first));
  // A string may have hundreds of megabytes, so it is charged for and copied in steps.
  if (stored.size() > kRdbStepBytes) ORRERY_RETURN_IF_ERROR(transaction_->Hold(stored.size()));
  bytes.reserve(stored.size());
  for (size_t at = 0; at < stored.size(); at += kRdbStepBytes) {
    bytes += stored.substr(at, kRdbStepBytes);
    YieldAfterWork(WorkOfBytes(bytes.size() - at));
  }
  if (stored.empty()) YieldAfterWork();
  if (!ok()) return RedisBadPayload();
  return bytes;
}

}  // namespace orrery
