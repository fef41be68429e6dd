#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "client/backup/manifest.h"
#include "client/backup/object_store.h"
#include "client/backup/retention.h"

namespace orrery::backup {

struct BackupName {
  std::string id;
  bool finished = false;
};

/// Whether each of `ids` is a finished backup among `names`.
bool AreFinished(const std::set<std::string>& ids, const std::vector<BackupName>& names);

/// The backups at one location:
///
///   manifests/ID          written last: the backup is whole
///   unfinished/ID         how far an unfinished one has come
///   data/ID/DIGEST.zst    the chunks that it added
///
/// Every call blocks, and several threads may call at once. Errors are those of the store, and as stated.
class Repository {
 public:
  /// `store` outlives it. `between_steps`, which may be empty, is called after about each millisecond of compression.
  explicit Repository(ObjectStore& store, std::function<void()> between_steps = {})
      : store_(store), between_steps_(std::move(between_steps)) {}

  /// The oldest first.
  Result<std::vector<BackupName>> List();
  /// kNotFound; kCorruption and kVersionMismatch as DecodeManifest.
  Result<Manifest> Load(const BackupName& name);
  /// A finished backup; the newest if `id` is empty. kNotFound says what there is instead. kInvalidArgument: `id` is
  /// empty, and the backups are not all of the same data and history.
  Result<Manifest> LoadFinished(const std::string& id);
  /// As LoadFinished without an id, but several histories are no error: `one_history` is set to what CheckOneHistory
  /// would return. Reads each manifest once.
  Result<Manifest> LoadNewest(Status& one_history);
  /// kInvalidArgument lists the histories of `subject` (Manifest::Subject), if there are several.
  Status CheckOneHistory(const std::string& subject);
  Status SaveUnfinished(const Manifest& manifest);
  Status SaveFinished(const Manifest& manifest);
  /// Removes a backup, finished or not. kNotFound; kConflict names a backup that needs it. May be repeated.
  Status Remove(const std::string& id);
  /// Removes the backups that `retention` does not keep, unless it is a `dry_run`, and returns their ids. Removes
  /// nothing if a manifest cannot be read. May be repeated.
  Result<std::vector<std::string>> Prune(const Retention& retention, bool dry_run);

  Result<Chunk> WriteChunk(const std::string& backup, ByteView rows);
  /// kCorruption names the object that is missing or damaged.
  Result<Bytes> ReadChunk(const Chunk& chunk);
  /// The rows of a segment, checked against its digest. kCorruption names the object that is missing or damaged.
  Result<Bytes> ReadSegment(const Segment& segment);
  /// kCorruption unless every backup that `manifest` needs is there, and every chunk with its size. Reads no chunk.
  Status CheckPresent(const Manifest& manifest);

  ObjectStore& store() { return store_; }
  std::string Describe() const { return store_.Describe(); }

 private:
  /// Returns the compressed size. Requires: `out` has room for the worst case.
  Result<size_t> Compress(ByteView rows, std::span<char> out) const;
  Status RemoveObjects(const std::string& id, const std::vector<ObjectInfo>& chunks);
  Status CheckNotNeeded(const std::vector<BackupName>& names, const std::string& id);

  ObjectStore& store_;
  const std::function<void()> between_steps_;
};

}  // namespace orrery::backup
