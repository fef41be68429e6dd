#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "client/backup/manifest.h"
#include "client/backup/object_store.h"
#include "client/backup/retention.h"

namespace orrery::backup {

/// A backup as Repository::List reports it.
struct BackupName {
  std::string id;
  bool finished = false;
};

/// Whether each of `ids` is a finished backup among `names`.
bool AreFinished(const std::set<std::string>& ids, const std::vector<BackupName>& names);

/// Reads, writes and removes the backups at one location of an object store. The objects are:
///
///   manifests/ID          the manifest of a finished backup, which is written last
///   unfinished/ID         the progress of an unfinished backup
///   data/ID/DIGEST.zst    the chunks that the backup added
///
/// Every call blocks, and several threads may call at once. Any call may also fail with the object store's errors.
class Repository {
 public:
  /// `store` must outlive it. `between_steps`, unless empty, is called after about each millisecond of compression.
  explicit Repository(ObjectStore& store, std::function<void()> between_steps = {})
      : store_(store), between_steps_(std::move(between_steps)) {}

  /// Lists the finished and unfinished backups, oldest first.
  Result<std::vector<BackupName>> List();
  /// Reads a backup's manifest. Fails with kNotFound, or with DecodeManifest's kCorruption or kVersionMismatch.
  Result<Manifest> Load(const BackupName& name);
  /// Reads the manifest of a finished backup, or of the newest one if `id` is empty. kNotFound says what there is
  /// instead. Fails with kInvalidArgument if `id` is empty and the backups differ in their data or backup history.
  Result<Manifest> LoadFinished(const std::string& id);
  /// Reads the newest finished manifest like LoadFinished, but several backup histories are no error: `one_history` is
  /// set to what CheckOneHistory would return. Reads each manifest once.
  Result<Manifest> LoadNewest(Status& one_history);
  /// Fails with kInvalidArgument, listing them, if `subject` (Manifest::Subject) has several backup histories.
  Status CheckOneHistory(const std::string& subject);
  Status SaveUnfinished(const Manifest& manifest);
  Status SaveFinished(const Manifest& manifest);
  /// Removes a backup, finished or not, and may be repeated after a failure. Fails with kNotFound, or with kConflict if
  /// another backup depends on this one.
  Status Remove(const std::string& id);
  /// Removes the backups that `retention` does not keep, unless it is a `dry_run`, and returns their ids. Removes
  /// nothing if a manifest cannot be read. May be repeated.
  Result<std::vector<std::string>> Prune(const Retention& retention, bool dry_run);

  Result<Chunk> WriteChunk(const std::string& backup, ByteView rows);
  /// Returns a chunk's uncompressed rows. kCorruption names the object that is missing or damaged.
  Result<Bytes> ReadChunk(const Chunk& chunk);
  /// Returns a segment's rows, checked against its digest. kCorruption names the object that is missing or damaged.
  Result<Bytes> ReadSegment(const Segment& segment);
  /// Checks that all backups and chunks that `manifest` needs exist, by name and size only. Fails with kCorruption.
  Status CheckPresent(const Manifest& manifest);

  ObjectStore& store() { return store_; }
  std::string Describe() const { return store_.Describe(); }

 private:
  /// Compresses `rows` into `out` and returns the size in bytes. Requires: `out` is large enough for the worst case.
  Result<size_t> Compress(ByteView rows, std::span<char> out) const;
  Status RemoveObjects(const std::string& id, const std::vector<ObjectInfo>& chunks);
  Status CheckNotNeeded(const std::vector<BackupName>& names, const std::string& id);

  ObjectStore& store_;
  const std::function<void()> between_steps_;
};

}  // namespace orrery::backup
