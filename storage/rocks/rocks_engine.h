#pragma once

#include <functional>
#include <memory>

#include "storage/engine.h"
#include "storage/engine_options.h"

namespace orrery {

struct Runtime;

/// The Engine on RocksDB. Opens `options.folder`, creating it when missing, after checking the write-ahead log for
/// rot below what was acknowledged (wal_check.h), removes what unfinished imports left and finishes those that had
/// passed their point of no return. Suspends.
///
/// kInvalidArgument: options. kCorruption: rotten bytes that were acknowledged, or a folder whose families are not
/// ours; the store must be rebuilt from its peers. kVersionMismatch: written by a newer format. Other errors: the
/// disk. None of them calls Process::Exit: the opener decides.
///
/// `on_damage` is told of every kCorruption that a read, a background job or a scrub meets, before the caller is and
/// before the store stops. It may be empty, and must not suspend. With `outlasts_damage`, a compaction that meets
/// damage pauses compactions and does not stop the store.
Result<std::unique_ptr<Engine>> OpenRocksEngine(Runtime& runtime, const EngineOptions& options,
                                                std::function<void(const Status&)> on_damage = nullptr,
                                                bool outlasts_damage = false);

}  // namespace orrery
