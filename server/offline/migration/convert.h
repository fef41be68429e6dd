#pragma once

#include <string>

#include "server/offline/migration/baseline.h"

/// The steps of a migration that need an open engine. Each works in `scratch`, a folder that holds a disposable copy of
/// the old engine and the new engine, blocks until it is done, and returns the engine's errors.
namespace orrery::migrate {

inline constexpr char kOldEngineCopy[] = "old/engine";

/// Recovers the copy as a start would (write-ahead log, a pending snapshot import) and reads its Raft state.
Result<Format0Replica> InspectOldEngine(const std::string& scratch);

/// Applies the rest of the copy's log and streams its pairs into a new engine. Returns the digest of what was read.
Result<PairDigest> ConvertPairs(const std::string& scratch, const Format0Replica& replica);

/// Makes the new engine that of replica `peer` at `baseline`, durably, and reads all pairs back: kCorruption if they
/// differ from the baseline's. With an invalid `peer` it makes the engine of a store without data.
Status FinishNewEngine(const std::string& scratch, const Baseline& baseline, PeerId peer,
                       const std::optional<Bytes>& founders);

}  // namespace orrery::migrate
