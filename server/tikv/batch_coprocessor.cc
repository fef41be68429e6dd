#include "server/tikv/batch_coprocessor.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "api/proto/tikvpb.pb.h"
#include "client/pd_client.h"
#include "client/transaction.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/fiber/long_work.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "server/store/access/access_control.h"
#include "server/tikv/fiber_stream.h"
#include "server/tikv/v2_keys.h"
#include "txn/coprocessor/dag.h"

namespace orrery {
namespace {

constexpr size_t kBatchCallsMax = 64;
constexpr TunableSize kBatchPageRows("size.server.tikv.batch_rows", 1024);
constexpr size_t kRangesAtOnce = 1024;
/// For one page.
constexpr Duration kBatchCoprocessorTimeout = seconds(60);

/// The same question as a request to one region, with the union of all ranges in order. Suspends.
Result<coprocessor::Request> JoinRegions(tikvpb::BatchCoprocessorRequest& batch) {
  std::map<Bytes, Bytes> ranges;
  bool has_empty = false;
  const auto add = [&](const auto& regions) {
    for (const tikvpb::RegionRanges& region : regions) {
      for (const coprocessor::KeyRange& range : region.ranges()) {
        YieldAfterWork();
        has_empty = has_empty || range.start() >= range.end();
        Bytes& end = ranges[range.start()];
        end = std::max(end, range.end());
      }
    }
  };
  add(batch.regions());
  for (const tikvpb::TableRegions& table : batch.table_regions()) add(table.regions());
  if (ranges.empty()) return Status(StatusCode::kInvalidArgument, "the request has no ranges");
  if (has_empty) return Status(StatusCode::kInvalidArgument, "a range is empty or reversed");
  coprocessor::Request request;
  for (const auto& [start, end] : ranges) {
    YieldAfterWork();
    if (request.ranges().empty() || start >= request.ranges().rbegin()->end()) request.add_ranges()->set_start(start);
    Bytes& last_end = *request.mutable_ranges()->rbegin()->mutable_end();
    last_end = std::max(last_end, end);
  }
  request.mutable_context()->Swap(batch.mutable_context());
  return request;
}

/// kInvalidArgument: the request is malformed.
Result<bool> ScansBackwards(const tikvpb::BatchCoprocessorRequest& batch) {
  if (batch.tp() != cop::kDagRequest) return false;
  google::protobuf::Arena arena;
  ORRERY_ASSIGN_OR_RETURN(const tipb::DAGRequest* dag, cop::ParseDag(batch.data(), arena));
  return cop::IsDescending(*dag);
}

}  // namespace

class BatchCoprocessor::Handler final : public FiberStream<tikvpb::BatchCoprocessorRequest> {
 public:
  explicit Handler(BatchCoprocessor& service) : FiberStream(service.calls_), parts_(service.parts_) {}

  std::optional<Status> CheckGrants(const Rights& rights) const override {
    return admitted_ ? std::optional(CheckKeys(rights, *admitted_)) : std::nullopt;
  }

 private:
  void Serve(GrpcServerCall& call, tikvpb::BatchCoprocessorRequest& batch) override {
    const Status status = Compute(call, batch);
    if (status.code() == StatusCode::kTimeout || status.code() == StatusCode::kBusy)
      return call.Finish(GrpcCode::kUnavailable, status.message());
    if (!status.ok()) {
      tikvpb::BatchCoprocessorResponse refusal;
      refusal.set_other_error(Printable(status.message(), SIZE_MAX));
      call.Send(refusal);
    }
    call.Finish();
  }

  Deadline Soon(const GrpcServerCall& call) const {
    return call.deadline().Earlier(Deadline::After(parts_.runtime.clock.Now(), kBatchCoprocessorTimeout));
  }

  Status Compute(GrpcServerCall& call, tikvpb::BatchCoprocessorRequest& batch) {
    ORRERY_ASSIGN_OR_RETURN(coprocessor::Request joined, JoinRegions(batch));
    Keyspace keyspace;
    if (joined.context().api_version() == kvrpcpb::APIVersion::V2) {
      ORRERY_ASSIGN_OR_RETURN(keyspace, TakeV2Prefixes(joined, Keyspace()));
    }
    joined.mutable_context()->set_keyspace_id(keyspace.id);
    // Its requests reach the stores with a store's rights.
    if (parts_.access != nullptr) ORRERY_RETURN_IF_ERROR(parts_.access->CheckRequest(call.caller(), joined));
    const coprocessor::Request& request = admitted_.emplace(std::move(joined));
    if (parts_.pd == nullptr) return {StatusCode::kInvalidArgument, "transactions need a placement driver"};

    ClientOptions options{.stores = {parts_.store, parts_.pd->believed_leader()}};
    options.keyspace = keyspace;
    TransactionClient client(parts_.runtime, parts_.rpc, *parts_.pd, options);
    Snapshot snapshot = client.At(Timestamp(batch.start_ts()));
    Computation part{.type = batch.tp(), .data = batch.data(), .ranges = {}, .page_rows = kBatchPageRows.Get()};
    ORRERY_ASSIGN_OR_RETURN(part.reverse, ScansBackwards(batch));
    const auto send = [&](Bytes answer) { return SendPage(call, std::move(answer)); };
    for (int left = request.ranges_size(); left > 0; --left) {
      const coprocessor::KeyRange& range = request.ranges(part.reverse ? left - 1 : request.ranges_size() - left);
      // The end of a keyspace has become an empty key by now.
      if (range.start() >= range.end()) return {StatusCode::kInvalidArgument, "a range is empty or reversed"};
      part.ranges.push_back({.begin = range.start(), .end = range.end()});
      if (part.ranges.size() < kRangesAtOnce && left > 1) continue;
      if (part.reverse) std::ranges::reverse(part.ranges);
      ORRERY_RETURN_IF_ERROR(snapshot.ComputeEach(part, Soon(call), send));
      part.ranges.clear();
    }
    return Status::Ok();
  }

  /// Returns the deadline of the next page.
  Result<Deadline> SendPage(GrpcServerCall& call, Bytes answer) {
    MemoryAccount::Charge charge(&parts_.runtime.process.memory());
    ORRERY_RETURN_IF_ERROR(charge.Set(answer.size()));
    tikvpb::BatchCoprocessorResponse page;
    page.set_data(std::move(answer));
    ORRERY_PROBE(parts_.runtime.probes, "server.tikv.batch_page_sent");
    SendAndWait(call, page);
    if (call.gone()) return Status(StatusCode::kTimeout, "the client has gone");
    return Soon(call);
  }

  const Parts& parts_;
  std::optional<coprocessor::Request> admitted_;  ///< The ranges that it reads.
};

BatchCoprocessor::BatchCoprocessor(const Parts& parts)
    : parts_(parts),
      calls_{.group = TaskGroup(parts.runtime.domain, "batch coprocessor", kBatchCallsMax),
             .refusal = "too many concurrent calls of BatchCoprocessor"} {}

void BatchCoprocessor::AddMethods(GrpcMethods& methods) {
  methods.Add("/tikvpb.Tikv/BatchCoprocessor", [this] { return std::make_unique<Handler>(*this); });
}

}  // namespace orrery
