#pragma once

#include "server/cleanup/cleanup_task.h"

namespace orrery {

class KnownTime;
class RawStore;
struct Runtime;

/// The cleanup task for raw rows whose TTL has ended. It removes them with plain deletes, which readers do not notice.
class ExpiredRawRows final : public CleanupTask {
 public:
  /// The arguments outlive it.
  ExpiredRawRows(Runtime& runtime, RawStore& raw, const KnownTime& time);

  uint64_t NowMs() override;
  void OnPuts(std::span<const WriteBatch::Change> puts) override;
  Result<Bytes> Read(const KeySpan& span, CleanupBatch& batch) override;
  Status Remove(const RegionSnapshot& state, std::vector<Bytes> rows) override;

 private:
  Runtime& runtime_;
  RawStore& raw_;
  const KnownTime& time_;
};

}  // namespace orrery
