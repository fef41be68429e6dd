#include "storage/wal/synced_sizes.h"

#include <fmt/core.h>

#include <array>

#include "runtime/base/bytes.h"
#include "runtime/disk.h"

namespace orrery {
namespace {

constexpr size_t kSizesBytes = 4 * sizeof(uint64_t);
constexpr size_t kJournaledSizesBytes = kSizesBytes + sizeof(uint32_t) + sizeof(uint64_t);

Status CheckFileSize(Disk& disk, const std::string& path, uint64_t synced_bytes) {
  const Result<std::unique_ptr<File>> file = disk.Open(path, OpenMode::kRead);
  if (!file.ok()) return file.code() == StatusCode::kNotFound ? Status::Ok() : file.status();
  ORRERY_ASSIGN_OR_RETURN(const uint64_t bytes, (*file)->SizeBytes());
  if (bytes >= synced_bytes) return Status::Ok();
  return {StatusCode::kCorruption,
          fmt::format("{} is cut short: it has {} bytes, but was synced up to {}", path, bytes, synced_bytes)};
}

}  // namespace

Status WriteSyncedSizes(Disk& disk, std::string_view folder, const SyncedSizes& sizes) {
  Bytes record;
  for (const SyncedSizes::File& file : {sizes.log, sizes.manifest})
    Encoder(record).Fixed64(file.number).Fixed64(file.bytes);
  const uint32_t checksum = Crc32c(record);
  Encoder(record).Fixed32(checksum);
  if (sizes.journal_sequence != 0) {
    Encoder(record).Fixed64(sizes.journal_sequence);
    Encoder(record).Fixed32(Crc32c(record));
  }
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                          disk.Open(fmt::format("{}/SYNCED", folder), OpenMode::kCreate));
  return file->WriteAt(0, record);
}

Result<SyncedSizes> ReadSyncedSizes(Disk& disk, std::string_view folder) {
  const Result<std::unique_ptr<File>> file = disk.Open(fmt::format("{}/SYNCED", folder), OpenMode::kRead);
  if (file.code() == StatusCode::kNotFound) return SyncedSizes();
  ORRERY_RETURN_IF_ERROR(file.status());
  std::array<char, kJournaledSizesBytes + sizeof(uint32_t)> buffer{};
  ORRERY_ASSIGN_OR_RETURN(const size_t read, (*file)->ReadAt(0, buffer));
  const ByteView record(buffer.data(), read);
  Decoder decoder(record);
  SyncedSizes sizes{.log = {decoder.Fixed64(), decoder.Fixed64()}, .manifest = {decoder.Fixed64(), decoder.Fixed64()}};
  if (decoder.Fixed32() != Crc32c(record.substr(0, kSizesBytes)) || !decoder.ok()) return SyncedSizes();
  const uint64_t sequence = decoder.Fixed64();
  if (decoder.Fixed32() == Crc32c(record.substr(0, kJournaledSizesBytes)) && decoder.ok()) {
    sizes.journal_sequence = sequence;
  }
  return sizes;
}

Status CheckSyncedSizes(Disk& disk, std::string_view folder) {
  ORRERY_ASSIGN_OR_RETURN(const SyncedSizes sizes, ReadSyncedSizes(disk, folder));
  ORRERY_RETURN_IF_ERROR(CheckFileSize(disk, fmt::format("{}/{:06}.log", folder, sizes.log.number), sizes.log.bytes));
  return CheckFileSize(disk, fmt::format("{}/MANIFEST-{:06}", folder, sizes.manifest.number), sizes.manifest.bytes);
}

}  // namespace orrery
