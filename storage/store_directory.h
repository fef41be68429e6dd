#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "storage/committer.h"
#include "storage/engine.h"
#include "storage/engine_options.h"
#include "storage/raft_log/log_store.h"
#include "storage/store_ident.h"

namespace orrery {

struct Runtime;

struct StoreDirectoryOptions {
  /// Whom the directory must belong to.
  std::string cluster;
  StoreId store;
  bool create = false;  ///< An empty directory becomes a new incarnation of the store.
  EngineOptions engine;
  CommitterOptions committer;
  LogStoreOptions log;
  CommitObserver* commit_observer = nullptr;  ///< May be null. Outlives the directory.
  uint32_t format_max = kStoreFormatMax;      ///< A directory of a later format is refused.
  /// Asked before data with recorded damage is opened. True: it is put in quarantine, and the store becomes a new
  /// incarnation without data. May suspend. Empty if the store is never rebuilt; otherwise a damaged table
  /// that a compaction meets does not stop it.
  std::function<bool()> may_quarantine = nullptr;
};

/// The data of one store on the runtime's disk: its identity, its engine with the committer, and its Raft logs. Opening
/// it needs no network and starts no replica, so tools can use it as well as a node. The caller holds the directory's
/// lock. `runtime` outlives it.
class StoreDirectory {
 public:
  explicit StoreDirectory(Runtime& runtime) : runtime_(runtime) {}

  /// Checks the identity before it changes anything, then runs the engine's recovery. Call it once. Suspends.
  /// kNotFound: empty, without `create`. kWrongTarget: another cluster's or store's. kCorruption; kVersionMismatch;
  /// kInvalidArgument: options. Other errors: the disk. Damage to anything but the identity is recorded.
  Status Open(const StoreDirectoryOptions& options);
  /// Flushes the engine if Open got that far. Errors of the disk. Suspends.
  Status Flush();
  /// Durably sets StoreIdent::format, and converts the engine to it. kVersionMismatch beyond `format_max`; errors of
  /// the disk. Suspends. Requires: Open succeeded, `format` is above the present one, and no other call is under way.
  Status RaiseFormat(uint32_t format);

  /// Records the first damage durably, if the disk allows. The engine reports what it finds itself. Blocks the event
  /// loop for that write, because the process may end next; does not suspend.
  void NoteDamage(const Status& damage);
  /// The message of the damage that this or an earlier process has found; nullopt if there is none.
  const std::optional<std::string>& damage() const { return damage_; }

  /// Requires: Open succeeded, or got as far as to call `may_quarantine`.
  const StoreIdent& ident() const { return ident_; }
  /// Require: Open succeeded.
  Engine& engine() { return *engine_; }
  Committer& committer() { return *committer_; }
  LogStore& logs() { return *logs_; }

 private:
  Status Identify(const StoreDirectoryOptions& options);
  Status OpenData(const StoreDirectoryOptions& options);

  Runtime& runtime_;
  std::optional<std::string> damage_;
  StoreIdent ident_;
  uint32_t format_max_ = kStoreFormatMax;
  std::unique_ptr<Engine> engine_;
  std::optional<Committer> committer_;
  std::unique_ptr<LogStore> logs_;
};

}  // namespace orrery
