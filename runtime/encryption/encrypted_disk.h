#pragma once

#include <memory>
#include <mutex>

#include "runtime/disk.h"
#include "runtime/encryption/file_keys.h"
#include "runtime/encryption/master_keys.h"

namespace orrery::encryption {

/// A Disk that stores its files encrypted on another Disk, except those for which IsPlainFile holds. It hides the key
/// record. Reads of a file whose header is damaged fail with kCorruption; other damage is left to the checksums of its
/// content. A file can be truncated only to 0.
class EncryptedDisk final : public Disk {
 public:
  /// Reads the key record of `below`, which outlives the result, and changes nothing. Null if the directory is to be
  /// used without encryption. One that holds no data yet is encrypted if there are keys, and gets its record before
  /// its first file. Blocks.
  ///
  /// kWrongTarget: the right key is not given; or keys are, and the data is plain and not allowed to be. kCorruption:
  /// the record is damaged or missing. kVersionMismatch. The errors of Disk.
  static Result<std::unique_ptr<EncryptedDisk>> Unlock(Disk& below, const Options& options);

  /// Puts the record under the first master key, durably. After an error either key may be needed. Blocks.
  Status Rewrap();
  const std::shared_ptr<const FileKeys>& keys() const { return keys_; }

  Result<std::unique_ptr<File>> Open(std::string_view path, OpenMode mode) override;
  Status Reuse(std::string_view from, std::string_view to) override;
  Result<std::vector<std::string>> List(std::string_view path) override;
  Status Rename(std::string_view from, std::string_view to) override { return below_.Rename(from, to); }
  Status Remove(std::string_view path) override { return below_.Remove(path); }
  Status MakeDirectory(std::string_view path) override { return below_.MakeDirectory(path); }
  Status SyncDirectory(std::string_view path) override { return below_.SyncDirectory(path); }
  Result<bool> Exists(std::string_view path) override { return below_.Exists(path); }
  std::optional<uint64_t> FreeBytes() override { return below_.FreeBytes(); }
  uint64_t UsedBytes() override { return below_.UsedBytes(); }

 private:
  EncryptedDisk(Disk& below, Options options, const Key& data_key, Bytes master_id);

  /// Requires: `mutex_`.
  Status StoreRecord();

  Disk& below_;
  const Options options_;
  const std::shared_ptr<const FileKeys> keys_;
  std::mutex mutex_;
  Bytes master_id_;  ///< Of the stored record; empty: there is none yet.
};

}  // namespace orrery::encryption
