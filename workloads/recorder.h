#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "api/timestamp.h"
#include "runtime/base/bytes.h"
#include "workloads/check/history.h"
#include "workloads/workload.h"

namespace orrery {

/// Writes what clients do into a history, and counts it. A client whose operation ended unknown goes on under a
/// new process number, because the old process may never finish.
class Recorder {
 public:
  /// `outcomes` outlives the recorder.
  Recorder(uint32_t clients, OutcomeTally& outcomes);

  /// What a simulated run adds to a history, so that its operations can be found in the trace.
  struct RunContext {
    std::string workload;           ///< As the trace names it: "bank0".
    std::function<Duration()> now;  ///< The time of the trace. Must not suspend.
  };
  /// Call it before the first operation. Without it, a history has no times and its clients are "client2".
  void SetRunContext(RunContext context) { context_ = std::move(context); }

  /// An operation on its way. If it is destroyed without an end (its fiber was killed), its outcome is unknown. The
  /// client outlives it.
  class Pending {
   public:
    Pending(Recorder& recorder, WorkloadClient& client, std::span<const check::MicroOp> micros);
    Pending(Recorder& recorder, WorkloadClient& client, const check::MicroOp& micro)
        : Pending(recorder, client, std::span(&micro, 1)) {}
    /// The same under a process of its own: the client has others on their way.
    struct Beside {};
    Pending(Recorder& recorder, WorkloadClient& client, std::span<const check::MicroOp> micros, Beside);
    Pending(Recorder& recorder, WorkloadClient& client, const check::MicroOp& micro, Beside beside)
        : Pending(recorder, client, std::span(&micro, 1), beside) {}
    ~Pending();
    Pending(const Pending&) = delete;
    Pending& operator=(const Pending&) = delete;

    /// Records the timestamps of a transaction. `commit` is 0 until it is known to have committed writes.
    void SetTimestamps(Timestamp start, Timestamp commit = {});

    /// Acknowledged, with its answers.
    void Ok(std::span<const check::MicroOp> results);
    void Ok(const check::MicroOp& result) { Ok(std::span(&result, 1)); }
    /// By status: kUnknownOutcome is unknown, every other error certainly had no effect. Counted as
    /// WorkloadClient::OutcomeOf says. Requires: !status.ok().
    void Failed(const Status& status);
    /// Answered, but not done, and it never will be. Requires: as OperationOutcome::Refused.
    void Refused(RefusalCause cause);

   private:
    void End(check::Outcome outcome, std::span<const check::MicroOp> results);

    Recorder& recorder_;
    WorkloadClient& client_;
    check::OpIndex op_;
    bool beside_ = false;
    bool ended_ = false;
  };

  /// The value that a compare-and-swap reports when it does not swap, as a read during the same call. It is not
  /// counted, and is void unless Found is called.
  class Comparison {
   public:
    Comparison(Recorder& recorder, check::Value key);
    ~Comparison();
    Comparison(const Comparison&) = delete;
    Comparison& operator=(const Comparison&) = delete;

    void Found(const std::optional<Bytes>& current, const std::optional<Bytes>& expected);

   private:
    Recorder& recorder_;
    check::MicroOp read_;
    check::OpIndex op_;
    bool ended_ = false;
  };

  /// Begins an operation that no client asked for. It is not counted, and stays open unless the caller completes it.
  check::OpIndex InvokeAside(const check::MicroOp& micro);
  /// Such an operation: from now on the store may turn `value` into nil, once, at any time.
  check::OpIndex MayVanish(check::Value key, check::Value value);

  /// The number of a stored value (values.h), nil for none. A damaged value is a text, which nobody wrote: whatever
  /// judges the history finds it.
  check::Value Stored(const std::optional<Bytes>& bytes);
  check::Value Int(uint64_t number) { return history_.Int(static_cast<int64_t>(number)); }
  check::Value Text(std::string_view text) { return history_.Text(text); }

  check::History& history() { return history_; }
  const check::History& history() const { return history_; }

 private:
  /// Invokes an operation as part of the client's operation number `client.steps`; 0 is the final read.
  check::OpIndex Invoke(uint32_t process, const WorkloadClient& client, std::span<const check::MicroOp> micros);
  /// Nanoseconds; 0 without a run context.
  int64_t Now() const { return context_.now ? context_.now().count() : 0; }

  RunContext context_;
  check::History history_;
  OutcomeTally& outcomes_;
  std::vector<uint32_t> process_of_client_;
  uint32_t next_process_;
};

}  // namespace orrery
