#pragma once

#include "client/backup/restorable.h"

namespace orrery::backup {

/// Reads from `scratch` first and then from `location`, and writes only to `scratch`. Both outlive it.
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

/// The backup that would have been taken at `to`, under the id of `base`, whose raw rows it keeps. The segments that
/// have changed are written to `overlay`, which should stand on a ScratchOverlay. Keeps about 16 segments of changes in
/// memory. The same arguments give the same segments. kCorruption names what is missing or damaged; kCancelled.
/// Suspends. Requires: history.BaseFor(to, base.id) is ok.
Result<Manifest> ReplayChanges(Runtime& runtime, Repository& overlay, const History& history, const BaseBackup& base,
                               Timestamp to, const JobOptions& options);

}  // namespace orrery::backup
