#include "storage/journal/format.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "storage/key_codec.h"

namespace orrery::journal {
namespace {

constexpr uint8_t kCheckpointVersion = 1;
constexpr size_t kChecksumBytes = 4;
constexpr uint64_t kReadAheadBytes = uint64_t{512} << 10;
constexpr uint64_t kCloseExtentBytes = kReadAheadBytes / 8;

uint32_t HeaderChecksum(ByteView fields, uint64_t salt, Position at) {
  Bytes place;
  place.reserve(3 * sizeof(uint64_t));
  Encoder(place).Fixed64(salt).Fixed64(at.generation).Fixed64(at.offset);
  return Crc32c(fields, Crc32c(place));
}

}  // namespace

Bytes EncodeGroupHeader(const GroupHeader& header, uint64_t salt, Position at) {
  Bytes bytes;
  bytes.reserve(kGroupHeaderBytes);
  Encoder out(bytes);
  out.Fixed64(header.sequence).Fixed32(header.payload_bytes).Fixed32(header.padded_bytes);
  out.Fixed32(header.payload_checksum);
  out.Fixed32(HeaderChecksum(bytes, salt, at));
  return bytes;
}

std::optional<GroupHeader> DecodeGroupHeader(ByteView bytes, uint64_t salt, Position at) {
  Decoder in(bytes);
  const GroupHeader header{in.Fixed64(), in.Fixed32(), in.Fixed32(), in.Fixed32()};
  const uint32_t checksum = in.Fixed32();
  // Random bytes fit the checksum now and then, but not these as well.
  const uint64_t used = kGroupHeaderBytes + uint64_t{header.payload_bytes};
  if (!in.ok() || header.padded_bytes % kSectorBytes != 0 || header.padded_bytes < used ||
      header.padded_bytes - used >= kDirectAlignment) {
    return std::nullopt;
  }
  if (checksum != HeaderChecksum(bytes.substr(0, kGroupHeaderBytes - kChecksumBytes), salt, at)) return std::nullopt;
  return header;
}

Bytes EncodeCheckpoint(const Checkpoint& checkpoint) {
  Bytes bytes;
  Encoder out(bytes);
  out.Fixed8(kCheckpointVersion).Fixed64(checkpoint.salt);
  out.Fixed64(checkpoint.start_generation).Fixed64(checkpoint.start_sequence).Fixed64(checkpoint.flushed_sequence);
  out.Fixed64(checkpoint.manifest.number).Fixed64(checkpoint.manifest.bytes);
  out.Fixed32(Crc32c(bytes));
  return bytes;
}

Result<Checkpoint> DecodeCheckpoint(ByteView bytes) {
  const ByteView fields = bytes.substr(0, std::max(bytes.size(), kChecksumBytes) - kChecksumBytes);
  if (fields.empty() || Decoder(bytes.substr(fields.size())).Fixed32() != Crc32c(fields)) {
    return Status(StatusCode::kCorruption, "checksum mismatch");
  }
  Decoder in(fields);
  if (in.Fixed8() != kCheckpointVersion) return Status(StatusCode::kVersionMismatch, "it has a later format");
  const Checkpoint checkpoint{in.Fixed64(), in.Fixed64(), in.Fixed64(), in.Fixed64(), {in.Fixed64(), in.Fixed64()}};
  ORRERY_RETURN_IF_ERROR(in.Finish("the journal's checkpoint"));
  return checkpoint;
}

Status CheckStorageFormat(std::string_view folder, uint64_t format, bool has_journal) {
  if (format > kJournaledStorageFormat) {
    return {StatusCode::kVersionMismatch,
            fmt::format("engine folder {} has storage format {}, this program knows up to {}", folder, format,
                        kJournaledStorageFormat)};
  }
  if (format < kJournaledStorageFormat || has_journal) return Status::Ok();
  return {StatusCode::kCorruption, CheckpointPath(folder) + " is missing"};
}

std::string CheckpointPath(std::string_view folder) {
  return fmt::format("{}/{}", folder, kCheckpointName);
}

std::string SegmentPath(std::string_view folder, uint64_t generation) {
  return fmt::format("{}/{:06}{}", folder, generation, kSegmentSuffix);
}

std::optional<uint64_t> GenerationOf(std::string_view name) {
  uint64_t generation = 0;
  if (std::from_chars(name.data(), name.data() + name.size(), generation).ec != std::errc()) return std::nullopt;
  return name == SegmentPath("", generation).substr(1) ? std::optional(generation) : std::nullopt;
}

Status SegmentFiles::Read(const Extent& extent, Bytes& out, uint64_t settled) {
  const auto damaged = [&](const char* how) {
    return Status(StatusCode::kCorruption, SegmentPath(folder_, extent.at.generation) + how);
  };
  if (file_ == nullptr || generation_ != extent.at.generation) {
    Result<std::unique_ptr<File>> opened = disk_.Open(SegmentPath(folder_, extent.at.generation), OpenMode::kRead);
    if (opened.code() == StatusCode::kNotFound) return damaged(" is missing");
    ORRERY_ASSIGN_OR_RETURN(file_, std::move(opened));
    generation_ = extent.at.generation;
    last_end_ = 0;
    ahead_.clear();
  }
  const uint64_t offset = extent.at.offset;
  const auto is_read_ahead = [&] { return offset >= ahead_at_ && offset + extent.bytes <= ahead_at_ + ahead_.size(); };
  const uint64_t last_end = std::exchange(last_end_, offset + extent.bytes);
  if (!is_read_ahead() && last_end > 0 && offset >= last_end && last_end_ - last_end <= kCloseExtentBytes) {
    Bytes ahead(std::min(kReadAheadBytes, settled - offset), '\0');
    ORRERY_ASSIGN_OR_RETURN(const size_t read, file_->ReadAt(offset, ahead));
    ahead.resize(read);
    ahead_ = std::move(ahead);
    ahead_at_ = offset;
  }
  if (is_read_ahead()) {
    out.append(ahead_, offset - ahead_at_, extent.bytes);
    return Status::Ok();
  }
  const size_t before = out.size();
  out.resize(before + extent.bytes);
  ORRERY_ASSIGN_OR_RETURN(const size_t read, file_->ReadAt(extent.at.offset, std::span(out).subspan(before)));
  return read == extent.bytes ? Status::Ok() : damaged(" is truncated");
}

}  // namespace orrery::journal
