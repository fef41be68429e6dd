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

/// Says whose data a StoreDirectory must hold, and how it is opened.
struct StoreDirectoryOptions {
  /// The cluster and the store to which the directory must belong.
  std::string cluster;
  StoreId store;
  bool create = false;  ///< If set, an empty directory becomes a new incarnation of the store.
  EngineOptions engine;
  CommitterOptions committer;
  LogStoreOptions log;
  CommitObserver* commit_observer = nullptr;  ///< May be null. Outlives the directory.
  uint32_t format_max = kStoreFormatMax;      ///< A directory of a later format is refused.
  /// Called before data with recorded damage is opened. If it returns true, the data is quarantined, and the store
  /// becomes a new incarnation without data. May suspend. Leave it empty if the store is never rebuilt. If it is set, a
  /// compaction that finds a damaged table does not stop the store.
  std::function<bool()> may_quarantine = nullptr;
};

/// The data of one store on the runtime's disk: its identity, its engine with the committer, and its Raft logs. Opening
/// it needs no network and starts no replica, so tools can use it as well as a node. The caller holds the directory's
/// lock. `runtime` outlives it.
class StoreDirectory {
 public:
  explicit StoreDirectory(Runtime& runtime) : runtime_(runtime) {}

  /// Checks the identity before it changes anything, then runs the engine's recovery. Call it once. Suspends. Fails
  /// with kNotFound if the directory is empty and `create` is not set, kWrongTarget if it belongs to another cluster or
  /// store, kInvalidArgument for bad options, kCorruption, kVersionMismatch, or an error of the disk. Damage to
  /// anything but the identity is recorded in the directory.
  Status Open(const StoreDirectoryOptions& options);
  /// Flushes the engine, if Open has opened it. Returns the errors of the disk. Suspends.
  Status Flush();
  /// Durably sets StoreIdent::format, and converts the engine to it. kVersionMismatch beyond `format_max`; errors of
  /// the disk. Suspends. Requires: Open succeeded, `format` is above the present one, and no other call is under way.
  Status RaiseFormat(uint32_t format);

  /// Durably records the first damage, if the disk allows. The engine calls this itself for the damage that it finds.
  /// Blocks the event loop for that write, because the process may end next; does not suspend.
  void NoteDamage(const Status& damage);
  /// The message of the damage that this or an earlier process has found; nullopt if there is none.
  const std::optional<std::string>& damage() const { return damage_; }

  /// Requires: Open succeeded, or got as far as to call `may_quarantine`.
  const StoreIdent& ident() const { return ident_; }
  /// These accessors require that Open succeeded.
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
