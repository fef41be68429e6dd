#pragma once

#include <map>
#include <set>
#include <string>
#include <tuple>

#include "api/region.h"
#include "faults/trace/answer_audit.h"
#include "faults/trace/promise_ledger.h"
#include "faults/trace/request_audit.h"
#include "faults/trace/trace_writer.h"
#include "faults/trace/version_audit.h"
#include "raft/kv/command.h"
#include "raft/region/state_machine.h"
#include "runtime/base/function_ref.h"

namespace orrery::faults {

/// Turns the commands of data regions into the lines "lock", "unlock", "commit", "rollback", "collect" and "write":
/// each once, when the first replica applies it. Feeds the audits and the ledger, and reports a raw write that takes
/// effect twice
/// ("write-repeated") and a command whose outcome differs between replicas ("replica-divergence").
class RowTracer {
 public:
  /// The references outlive it. With an empty `write` it only checks, and builds no text. `requests` may be null.
  RowTracer(TraceWriter write, ViolationSink report, VersionAudit& audit, AnswerAudit& answers, PromiseLedger& ledger,
            RequestAudit* requests = nullptr)
      : write_(std::move(write)),
        report_(std::move(report)),
        audit_(audit),
        answers_(answers),
        ledger_(ledger),
        requests_(requests) {}

  /// As StoreObserver::OnCommand. `region` is the newest state that any replica has applied.
  void OnCommand(const Region& region, LogPosition at, size_t place, ByteView bytes, StatusCode outcome);

 private:
  void TraceWrite(const DataCommand& command);
  void TraceRaw(const WriteId& id, const RowChangeView& row);
  void TraceLock(const RowChangeView& row);
  void TraceVersion(const RowChangeView& row);
  std::string PutText(ByteView row_key, Timestamp start, const std::optional<Bytes>& short_value) const;
  /// Adds the region and the index of the current command.
  std::string Placed(const std::string& text) const;
  /// Calls `text` only if there is a trace.
  void Line(std::string_view kind, FunctionRef<std::string()> text) const;

  TraceWriter write_;
  ViolationSink report_;
  VersionAudit& audit_;
  AnswerAudit& answers_;
  PromiseLedger& ledger_;
  RequestAudit* requests_;
  RegionId region_;  ///< Of the current command, like the next two.
  uint64_t version_ = 0;
  LogIndex index_;
  std::map<std::tuple<RegionId, LogIndex, size_t>, std::pair<Term, StatusCode>> applied_;
  std::set<std::tuple<WriteSession, uint64_t, Bytes>> raw_writes_;
};

}  // namespace orrery::faults
