#pragma once

#include <cstdint>

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "runtime/fiber/task.h"
#include "server/store_config.h"

namespace orrery {

class GuardedDisk;
class MetricsText;
class Store;
class StoreDirectory;
struct Runtime;

/// Looks for silent corruption in the background. One task reads the store's files. Another makes the replicas of the
/// regions that this store leads hash their state, for ReplicaComparer. Each keeps to
/// StoreOptions::scrub_bytes_per_second by pausing after a file or a region, and resumes its pass after a restart. A
/// third task repairs the small files that GuardedDisk keeps. Owned by the node. Nothing here suspends.
class Scrubber {
 public:
  /// The delays from the start to the first pass over files and over replicas. A shorter scrub interval overrides them.
  static constexpr Duration kFilesAfter = minutes(1);
  static constexpr Duration kReplicasAfter = hours(1);
  /// The pause between two repairs of the small files. A shorter scrub interval overrides it.
  static constexpr Duration kSmallFilesEvery = minutes(1);

  /// The dependencies, which must outlive the scrubber.
  struct Parts {
    Runtime& runtime;
    const StoreOptions& options;
    StoreDirectory& directory;
    Store& store;
    GuardedDisk& disk;
  };

  /// The state of one kind of pass. The last three fields are stored in the engine.
  struct Progress {
    const char* kind = "";
    uint64_t passes = 0;
    uint64_t bytes = 0;
    Instant counted_until = {};   ///< The end of the time that `spent` includes.
    uint64_t below = UINT64_MAX;  ///< The pass has finished the files or regions from this number upwards.
    Duration spent = {};          ///< The duration of this pass so far, without the time the store was down.
    Duration last_pass = {};      ///< The duration of the last complete pass; 0 if there was none.

    /// Takes the stored fields from their record. A malformed record changes nothing.
    void Decode(ByteView record);
  };

  explicit Scrubber(const Parts& parts);

  /// The error of the last attempt to repair the small files; Ok if it left none damaged.
  const Status& unrepaired() const { return unrepaired_; }
  void WriteMetrics(MetricsText& text) const;

 private:
  Task Repeat(const char* name, Duration first_after, Progress& progress, void (Scrubber::*pass)());
  void ReadFiles();
  void HashReplicas();
  void Advance(Progress& progress, uint64_t number, uint64_t bytes);
  void Load(Progress& progress);
  void Save(const Progress& progress);

  const Parts parts_;
  Progress files_{.kind = "files"};
  Progress replicas_{.kind = "replicas"};
  Status unrepaired_;
  Task small_file_task_;
  Task file_task_;
  Task replica_task_;
};

}  // namespace orrery
