#pragma once

#include <map>
#include <set>
#include <string>
#include <tuple>

#include "faults/trace/trace_writer.h"
#include "faults/trace/version_audit.h"
#include "kv/command.h"
#include "raft/region/state_machine.h"

namespace orrery::faults {

/// Turns the commands of data regions into the lines "lock", "unlock", "commit", "rollback", "collect" and "write":
/// each once, when the first replica applies it. Feeds the audit.
class RowTracer {
 public:
  /// `audit` outlives it.
  RowTracer(TraceWriter write, VersionAudit& audit) : write_(std::move(write)), audit_(audit) {}

  /// As StoreObserver::OnCommand.
  void OnCommand(RegionId region, LogPosition at, size_t place, ByteView bytes, StatusCode outcome);

 private:
  void TraceWrite(const DataCommand& command);
  void TraceRaw(const WriteId& id, const RowChangeView& row);
  void TraceLock(const RowChangeView& row);
  void TraceVersion(const RowChangeView& row);
  std::string PutText(ByteView row_key, Timestamp start, const std::optional<Bytes>& short_value) const;
  /// Adds the region and the index of the current command.
  void Line(std::string_view kind, const std::string& text) const;

  TraceWriter write_;
  VersionAudit& audit_;
  std::string position_;  ///< Of the current command: "region 3 index 57".
  std::map<std::tuple<RegionId, LogIndex, size_t>, std::pair<Term, StatusCode>> applied_;
  std::set<std::tuple<WriteSession, uint64_t, Bytes>> raw_writes_;
};

}  // namespace orrery::faults
