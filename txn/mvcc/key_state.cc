#include "txn/mvcc/key_state.h"

namespace orrery::txn {
namespace {

/// What the key's record at the transaction's start says.
void NoteAtStart(const Version& version, Timestamp start, KeyState& state) {
  if (version.record.start == start) {
    state.fate = KeyState::Fate::kRolledBack;  // A commit is always later than its start.
    return;
  }
  if (version.record.overlapped_rollback) state.fate = KeyState::Fate::kRolledBack;
  state.at_start = version;
}

}  // namespace

Result<KeyState> ReadKeyState(const RegionSnapshot& snapshot, ByteView row_key, Timestamp start) {
  const MvccReader reader(snapshot);
  KeyState state;
  if (snapshot.TryGetNewestUnlocked(row_key) == nullptr) {
    ORRERY_ASSIGN_OR_RETURN(state.lock, reader.Lock(row_key));
  }
  VersionWalk walk(snapshot, row_key, kNewest);
  uint64_t above_change = 0;
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<Version> version, walk.Next());
    if (!version) break;
    const CommitRecord& record = version->record;
    if (state.newest_record == Timestamp()) state.newest_record = version->commit;
    if (!state.newest && record.kind != CommitKind::kRollback) state.newest = version;
    if (!state.change) ++above_change;
    if (!state.change && record.changes()) state.change = version;
    if (version->commit == start) {
      NoteAtStart(*version, start, state);
    } else if (record.start == start) {
      state.fate = KeyState::Fate::kCommitted;
      state.commit = version->commit;
    }
    if (version->commit > start) continue;
    if (state.newest && !state.change && record.last_change) {
      if (record.last_change->commit == Timestamp()) break;
      above_change += record.last_change->versions - 1;
      ORRERY_ASSIGN_OR_RETURN(state.change, reader.ChangeAt(row_key, record.last_change->commit));
      break;
    }
    if (state.newest && state.change) break;
  }
  state.last_change =
      state.change ? LastChange{.commit = state.change->commit, .versions = above_change} : LastChange();
  return state;
}

}  // namespace orrery::txn
