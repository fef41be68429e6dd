#pragma once

#include <cstdint>
#include <deque>
#include <set>
#include <string>

#include "runtime/base/bytes.h"
#include "runtime/fiber/task.h"

namespace orrery {

struct RocksCore;

/// Knows which imports of an engine are under way, names their staged files, and deletes those that are not needed.
/// Owned by the core. Nothing here suspends. Internal.
class ImportStaging {
 public:
  explicit ImportStaging(RocksCore& core) : core_(core) {}

  /// False if an import with this key is under way.
  bool Begin(ByteView import_key) { return keys_.emplace(import_key).second; }
  void End(const Bytes& import_key) { keys_.erase(import_key); }
  bool is_idle() const { return keys_.empty(); }
  /// A name that no other file of any boot has. Called in the imports' jobs, which run one at a time.
  std::string NextFileName();

  /// Deletes a staged file, if it exists. Errors are ignored, since the next open removes the file too. `path` is as
  /// RocksDB knows it. Blocks, perhaps for seconds. Inside RocksDB, on any thread.
  void Remove(const std::string& path) const;
  /// Has a job call Remove, so that the event loop does not wait for the deletion.
  void RemoveLater(std::string path);
  /// Begins no more jobs.
  void Stop() { remover_.Reset(); }
  /// Deletes the files that RemoveLater has left. Blocks. Inside RocksDB, after Stop.
  void RemoveRest();

 private:
  RocksCore& core_;
  std::set<Bytes> keys_;
  uint64_t files_ = 0;
  std::deque<std::string> abandoned_;
  Task remover_;
};

}  // namespace orrery
