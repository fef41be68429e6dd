#include "storage/rocks/blob_check.h"

#include <rocksdb/compression_type.h>

#include <algorithm>

#include "runtime/disk.h"
#include "storage/wal/log_fragment.h"

// RocksDB's blob file format, version 1. Checksums are masked CRC-32C, as in its logs.
//
//   header := magic:u32 version:u32 family:u32 flags:u8 compression:u8 expiry:u64 expiry:u64
//   record := key_bytes:u64 value_bytes:u64 expiry:u64 checksum of these:u32 checksum of the rest:u32 key value
//   footer := magic:u32 records:u64 expiry:u64 expiry:u64 checksum of these:u32

namespace orrery {
namespace {

constexpr uint32_t kBlobMagic = 2395959;
constexpr uint64_t kBlobHeaderBytes = 30;
constexpr uint64_t kBlobRecordBytes = 32;
constexpr uint64_t kBlobFooterBytes = 32;
constexpr uint64_t kBlobReadBytes = uint64_t{1} << 20;

Status DamagedAt(std::string_view part, uint64_t offset) {
  return Status(StatusCode::kCorruption, std::string(part) + " at offset " + std::to_string(offset) + " is damaged");
}

Result<Bytes> ReadExactly(File& file, uint64_t offset, uint64_t bytes) {
  Bytes content(bytes, '\0');
  ORRERY_ASSIGN_OR_RETURN(const size_t read, file.ReadAt(offset, content));
  if (read == bytes) return content;
  return Status(StatusCode::kCorruption, "the file is truncated at offset " + std::to_string(offset + read));
}

/// It has no checksum, but little freedom.
Status CheckBlobHeader(File& file, std::optional<ColumnFamily> family) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes header, ReadExactly(file, 0, kBlobHeaderBytes));
  Decoder in(header);
  bool sound = in.Fixed32() == kBlobMagic && in.Fixed32() == 1;
  const uint32_t owner = in.Fixed32();
  sound = sound && (!family || owner == static_cast<uint32_t>(*family)) && in.Fixed8() == 0;
  const uint8_t compression = in.Fixed8();
  sound = sound && (compression == rocksdb::kNoCompression || compression == rocksdb::kZSTD);
  return sound && in.Rest().find_first_not_of('\0') == ByteView::npos ? Status::Ok() : DamagedAt("the header", 0);
}

/// Returns where the record ends, which is at or before `limit`.
Result<uint64_t> CheckBlobRecord(File& file, uint64_t offset, uint64_t limit) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes head, ReadExactly(file, offset, kBlobRecordBytes));
  Decoder in(head);
  const uint64_t key_bytes = in.Fixed64();
  const uint64_t value_bytes = in.Fixed64();
  in.Fixed64();
  const uint32_t head_checksum = rocks_log::Masked(Crc32c(ByteView(head).substr(0, head.size() - in.remaining())));
  if (in.Fixed32() != head_checksum || key_bytes > limit || value_bytes > limit) return DamagedAt("the record", offset);
  const uint64_t end = offset + kBlobRecordBytes + key_bytes + value_bytes;
  if (end > limit) return DamagedAt("the record", offset);
  uint32_t checksum = 0;
  for (uint64_t at = offset + kBlobRecordBytes; at < end; at += kBlobReadBytes) {
    ORRERY_ASSIGN_OR_RETURN(const Bytes chunk, ReadExactly(file, at, std::min(kBlobReadBytes, end - at)));
    checksum = Crc32c(chunk, checksum);
  }
  if (in.Fixed32() != rocks_log::Masked(checksum)) return DamagedAt("the value of the record", offset);
  return end;
}

/// Returns how many records it counts.
Result<uint64_t> CheckBlobFooter(File& file, uint64_t offset) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes footer, ReadExactly(file, offset, kBlobFooterBytes));
  const ByteView body = ByteView(footer).substr(0, footer.size() - sizeof(uint32_t));
  const uint32_t checksum = Decoder(ByteView(footer).substr(body.size())).Fixed32();
  Decoder in(body);
  if (in.Fixed32() != kBlobMagic || checksum != rocks_log::Masked(Crc32c(body))) return DamagedAt("the footer", offset);
  return in.Fixed64();
}

}  // namespace

Status CheckBlobFile(File& file, std::optional<ColumnFamily> family) {
  ORRERY_RETURN_IF_ERROR(CheckBlobHeader(file, family));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t size, file.SizeBytes());
  const uint64_t footer_at = std::max(size, kBlobHeaderBytes + kBlobFooterBytes) - kBlobFooterBytes;
  ORRERY_ASSIGN_OR_RETURN(const uint64_t counted, CheckBlobFooter(file, footer_at));
  uint64_t records = 0;
  for (uint64_t at = kBlobHeaderBytes; at < footer_at; ++records) {
    ORRERY_ASSIGN_OR_RETURN(at, CheckBlobRecord(file, at, footer_at));
  }
  if (records == counted) return Status::Ok();
  return Status(StatusCode::kCorruption,
                "it holds " + std::to_string(records) + " records, and its footer counts " + std::to_string(counted));
}

}  // namespace orrery
