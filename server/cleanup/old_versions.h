#pragma once

#include "runtime/base/time.h"
#include "server/cleanup/cleanup_task.h"
#include "server/store/txn/garbage_index.h"

namespace orrery {

/// Versions that no transaction can read any more. The garbage collector removes them; as a task, this only finds out
/// afterwards which keys are clean, so that no later leader has to read those.
class OldVersions final : public CleanupTask, public GarbageIndex {
 public:
  explicit OldVersions(Duration retention);

  void OnRemovable(Timestamp removable) override;
  std::optional<Bytes> FirstCandidate(const Bytes& begin, const Bytes& end, Timestamp swept) override;

  uint64_t NowMs() override;
  void OnPuts(std::span<const WriteBatch::Change> puts) override;
  Result<Bytes> Read(const KeySpan& span, CleanupPortion& portion) override;
  void NoteAgain(const CleanupPortion::Finding& finding, bool was_unread) override;
  Status Remove(const RegionSnapshot& /*state*/, std::vector<Bytes> /*rows*/) override { return Status::Ok(); }

 private:
  /// Rounds down, so that the collector is never late.
  uint64_t SlotOf(uint64_t commit_ms) const { return commit_ms - commit_ms % slot_ms_; }
  void Note(const KeySpan& key, uint64_t commit_ms);

  uint64_t slot_ms_;
  uint64_t removable_ms_ = 0;
};

}  // namespace orrery
