#pragma once

#include <memory>
#include <optional>

#include "client/txn/write_buffer.h"
#include "embedded/timeline.h"
#include "storage/engine.h"

/// What somebody sees who reads at a moment. `reader` reads the moment's state: its snapshot, for fibers, or a
/// BlockingReader of that. Errors are those of the reader; kCorruption, too, if what is stored is no row.
namespace orrery::embedded {

/// User keys from `begin` on, before `end`; empty: to the last.
struct Bounds {
  Bytes begin;
  Bytes end;
};

/// nullopt: there is none. Suspends if `reader` does.
Result<std::optional<Bytes>> ReadValue(EngineReader& reader, const Moment& moment, ByteView key);

/// Walks keys with their values, both ways; moves may yield in a fiber. `reader` and the moment's state outlive it.
std::unique_ptr<EngineIterator> WalkRows(EngineReader& reader, const Moment& moment, const Bounds& bounds);

/// The same as a transaction sees it that has written `writes`, which may go on meanwhile and outlive the walk. Values
/// in there are payloads.
std::unique_ptr<EngineIterator> WalkWritten(std::unique_ptr<EngineIterator> rows, const WriteBuffer& writes,
                                            const Bounds& bounds);

}  // namespace orrery::embedded
