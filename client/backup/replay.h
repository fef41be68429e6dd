#pragma once

#include "client/backup/restorable.h"

namespace orrery::backup {

/// An ObjectStore that reads from `scratch` first and then from `location`, and writes only to `scratch`. Both must
/// outlive it.
class ScratchOverlay final : public ObjectStore {
 public:
  ScratchOverlay(ObjectStore& scratch, ObjectStore& location) : scratch_(scratch), location_(location) {}

  Status Put(std::string_view name, ByteView content) override { return scratch_.Put(name, content); }
  Result<Bytes> Get(std::string_view name, size_t bytes_max) override;
  Result<std::vector<ObjectInfo>> List(std::string_view folder) override;
  Status Remove(std::string_view name) override { return scratch_.Remove(name); }
  std::string Describe() const override { return location_.Describe(); }

 private:
  ObjectStore& scratch_;
  ObjectStore& location_;
};

/// Applies the stored changes to `base`, and returns the backup that would have been taken at `to`. It keeps the id and
/// the raw rows of `base`. Changed segments are written to `overlay`, which should use a ScratchOverlay. Keeps about 16
/// segments of changes in memory. The same arguments give the same segments. kCorruption names what is missing or
/// damaged; kCancelled if it is interrupted. Suspends. Requires: history.BaseFor(to, base.id) is ok.
Result<Manifest> ReplayChanges(Runtime& runtime, Repository& overlay, const History& history, const BaseBackup& base,
                               Timestamp to, const JobOptions& options);

}  // namespace orrery::backup
