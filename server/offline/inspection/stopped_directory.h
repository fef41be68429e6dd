#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "runtime/encryption/encrypted_disk.h"
#include "runtime/real/real_disk.h"
#include "runtime/real/real_options.h"
#include "server/offline/inspection/reader_lock.h"
#include "storage/offline/offline_engine.h"
#include "storage/store_ident.h"

/// The functions of this folder read a stopped data directory and return values; cli/inspect parses the arguments and
/// prints. Everything blocks and nothing suspends, so call it outside of fibers.
namespace orrery::inspect {

/// Read-only access to the data directory of a store or an embedded database. No process can write to the directory
/// while this object lives, and nothing that it hands out can change a file.
class StoppedDirectory {
 public:
  /// Errors leave out `path`. kInvalidArgument: missing, empty, or no data directory. kAlreadyExists: in use.
  /// kVersionMismatch: another format. kCorruption: its identity. kIoError. kWrongTarget: it needs another key than
  /// `keys` has; one without encryption ignores them.
  static Result<std::unique_ptr<StoppedDirectory>> Open(const std::string& path, encryption::Options keys);

  const std::string& path() const { return disk_.root(); }
  const StoreIdent& ident() const { return ident_; }
  bool is_embedded() const { return is_embedded_; }
  Disk& disk() { return decrypted_ != nullptr ? static_cast<Disk&>(*decrypted_) : disk_; }
  offline::StoredPath stored() const {
    return {.path = path(), .keys = decrypted_ != nullptr ? decrypted_->keys() : nullptr};
  }
  /// Of a process that is to open it for writing.
  RealOptions ProcessOptions() const;

  /// As OfflineEngine::Open. Destroy the engine first.
  Result<offline::OfflineEngine> OpenEngine() { return offline::OfflineEngine::Open(disk(), stored()); }
  /// As ReaderLock::CheckUndisturbed. Ask after the last read.
  Status CheckUndisturbed() const { return lock_->CheckUndisturbed(); }

 private:
  StoppedDirectory(const std::string& path, encryption::Options keys)
      : disk_(path, &refuses_changes_), keys_(std::move(keys)) {}

  Status Load();
  Status ExplainMissingIdent();

  const std::atomic<bool> refuses_changes_ = true;
  RealDisk disk_;
  const encryption::Options keys_;
  std::unique_ptr<Disk> with_key_record_;  ///< `disk_`, with the record of its store if it is a quarantine.
  std::unique_ptr<encryption::EncryptedDisk> decrypted_;  ///< Null: it is not encrypted.
  std::optional<ReaderLock> lock_;
  StoreIdent ident_;
  bool is_embedded_ = false;
};

}  // namespace orrery::inspect
