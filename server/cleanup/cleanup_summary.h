#pragma once

#include <optional>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/span_set.h"
#include "server/store/txn/version_counts.h"

/// The summary of the cleanup tasks' key ranges that a store keeps across restarts:
///
///   summary := { name:length-prefixed due:outline remembered:outline }
///   outline := count:varint { begin:length-prefixed end:length-prefixed }
///
/// A task that the summary does not name has to read all of its rows once. Each of VersionCounts::Floors has an entry
/// whose name is "floor:" and the timestamp (u64), and whose `due` is its keys. The functions are pure.
namespace orrery {

/// The key ranges of one entry of the summary.
struct StoredOutlines {
  std::vector<KeySpan> due;
  std::vector<KeySpan> remembered;
};

void AppendOutlines(ByteView name, const SpanSet& due, const SpanSet& remembered, Bytes& summary);
void AppendFloor(const VersionCounts::Floor& floor, Bytes& summary);

/// All keys are due if `summary` says nothing of `name`. An empty summary is that of an engine without rows.
StoredOutlines FindOutlines(const std::optional<Bytes>& summary, ByteView name);
/// Returns none if an earlier release has written `summary`.
std::vector<VersionCounts::Floor> FindFloors(const std::optional<Bytes>& summary);

}  // namespace orrery
