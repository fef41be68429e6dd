#include "server/tikv/batch_commands.h"

#include <google/protobuf/arena.h>

#include "api/proto/tikvpb.pb.h"
#include "api/protocol/large_messages.h"
#include "runtime/base/assert.h"
#include "server/store/access/method_rules.h"

namespace orrery {
namespace {

using tikvpb::BatchCommandsRequest;
using tikvpb::BatchCommandsResponse;
using Answer = BatchCommandsResponse::Response;

/// Requests of one stream in work at a time; beyond, busy.
constexpr size_t kRequestsMax = 16384;
constexpr size_t kRequestUnits = 4;
constexpr size_t kArenaBytes = 64 << 10;
constexpr char kNotHere[] = "Orrery does not support this command: see docs/use/tikv-clients.md";

class BatchCommands final : public GrpcHandler {
 public:
  explicit BatchCommands(const StoreCommands& commands) : commands_(commands) {}

  void OnMessage(GrpcServerCall& call, ByteView message) override;
  void OnHalfClose(GrpcServerCall& call) override {
    half_closed_ = true;
    FinishIfDone(call);
  }
  void BeforeWrite(GrpcServerCall& call) override;
  bool idle() const override { return open_ == 0; }
  bool counts_requests() const override { return true; }

 private:
  /// The place of one answer. Dropped unused, it ends the stream: the client takes all that is open for unknown.
  template <class Response>
  class Slot {
   public:
    Slot(BatchCommands& batch, GrpcServerCall& call, uint64_t id, Response* (Answer::*field)())
        : batch_(&batch),
          call_(call.shared_from_this()),
          id_(id),
          field_(field),
          stats_(batch.current_stats_),
          began_(batch.now()) {}
    Slot(Slot&&) noexcept = default;
    Slot& operator=(Slot&&) noexcept = default;
    ~Slot() {
      if (call_ != nullptr) call_->Finish(GrpcCode::kUnavailable, "the outcome is unknown: the store is stopping");
    }
    void operator()(Response response) {
      const std::shared_ptr<GrpcServerCall> call = std::move(call_);
      if (call->gone()) return;
      stats_->Add(batch_->now() - began_);
      batch_->is_large_ = batch_->is_large_ || IsLargeResponse(response);
      *(batch_->Add(*call, id_).*field_)() = std::move(response);
    }

   private:
    BatchCommands* batch_;  ///< Lives as long as the call.
    std::shared_ptr<GrpcServerCall> call_;
    uint64_t id_;
    Response* (Answer::*field_)();
    RequestStats::Method* stats_;
    Instant began_;
  };

  Instant now() const { return commands_.parts().clock.Now(); }
  RequestStats::Method& StatsOf(int command);

  Answer& Add(GrpcServerCall& call, uint64_t id) {
    if (ready_.request_ids_size() == 0) call.AskBeforeWrite();
    ready_.add_request_ids(id);
    return *ready_.add_responses();
  }
  void FinishIfDone(GrpcServerCall& call) {
    if (half_closed_ && open_ == 0) call.Finish();
  }

  /// Hands a request to its service.
  template <class Service, class Request, class Response>
  void Begin(GrpcServerCall& call, uint64_t id, const Request& request, Response* (Answer::*field)(),
             void (Service::*method)(const CallContext&, const Request&, Reply<Response>)) {
    commands_.Call(method, CallContext{.deadline = call.deadline(), .caller = call.caller()}, request,
                   Reply<Response>(Slot<Response>(*this, call, id, field)));
  }

  void BeginRaw(GrpcServerCall& call, uint64_t id, const BatchCommandsRequest::Request& request);
  void BeginTransactional(GrpcServerCall& call, uint64_t id, const BatchCommandsRequest::Request& request);
  void BeginGc(GrpcServerCall& call, uint64_t id, const tikvpb::GCRequest& request);
  /// What is answered on the spot. False: nobody knows such a command.
  bool AnswerOther(GrpcServerCall& call, uint64_t id, const BatchCommandsRequest::Request& request);

  const StoreCommands& commands_;
  BatchCommandsResponse ready_;
  bool is_large_ = false;                          ///< Of `ready_`.
  std::map<int, RequestStats::Method*> stats_;     ///< By the number of the command.
  RequestStats::Method* current_stats_ = nullptr;  ///< Of the one that is being begun.
  size_t open_ = 0;
  bool half_closed_ = false;
};

/// Under the name that the command has as a call of its own. Requires: a command that Orrery knows.
RequestStats::Method& BatchCommands::StatsOf(int command) {
  RequestStats::Method*& stats = stats_[command];
  if (stats != nullptr) return *stats;
  const auto* request = BatchCommandsRequest::Request::descriptor()->FindFieldByNumber(command)->message_type();
  const auto* service = request->file()->pool()->FindServiceByName("tikvpb.Tikv");
  int method = 0;
  while (method < service->method_count() && service->method(method)->input_type() != request) ++method;
  stats = &commands_.parts().requests.Of(method < service->method_count() ? service->method(method)->name()
                                                                          : request->name());
  return *stats;
}

void BatchCommands::OnMessage(GrpcServerCall& call, ByteView message) {
  alignas(std::max_align_t) char block[1024];
  google::protobuf::ArenaOptions options;
  options.initial_block = block;
  options.initial_block_size = sizeof(block);
  options.start_block_size = kArenaBytes;
  google::protobuf::Arena arena(options);
  auto& batch = *google::protobuf::Arena::CreateMessage<BatchCommandsRequest>(&arena);
  if (!ParseInSlices(message, batch)) {
    return call.Finish(GrpcCode::kInvalidArgument, "malformed tikvpb.BatchCommandsRequest");
  }
  if (batch.requests_size() != batch.request_ids_size()) {
    return call.Finish(GrpcCode::kInvalidArgument, "a batch has different numbers of ids and requests");
  }
  for (int i = 0; i < batch.requests_size(); ++i) {
    YieldAfterWork(kRequestUnits);
    const BatchCommandsRequest::Request& request = batch.requests(i);
    const uint64_t id = batch.request_ids(i);
    if (++open_ > kRequestsMax) {
      return call.Finish(GrpcCode::kResourceExhausted, "too many concurrent requests in one stream");
    }
    const int number = request.cmd_case();
    if (number != 0) current_stats_ = &StatsOf(number);
    if (number >= BatchCommandsRequest::Request::kRawGet && number <= BatchCommandsRequest::Request::kRawBatchScan) {
      BeginRaw(call, id, request);
    } else if (!AnswerOther(call, id, request)) {
      BeginTransactional(call, id, request);
    }
  }
}

void BatchCommands::BeforeWrite(GrpcServerCall& call) {
  if (ready_.request_ids_size() == 0) return;
  ORRERY_ASSERT(ready_.responses_size() == ready_.request_ids_size());
  ORRERY_ASSERT(open_ >= static_cast<size_t>(ready_.request_ids_size()));  // No request is answered twice.
  open_ -= static_cast<size_t>(ready_.request_ids_size());
  std::exchange(is_large_, false) ? call.SendLarge(std::make_unique<BatchCommandsResponse>(std::move(ready_)))
                                  : call.Send(ready_);
  ready_.Clear();
  FinishIfDone(call);
}

void BatchCommands::BeginRaw(GrpcServerCall& call, uint64_t id, const BatchCommandsRequest::Request& r) {
  using Request = BatchCommandsRequest::Request;
  switch (r.cmd_case()) {
    case Request::kRawGet: return Begin(call, id, r.raw_get(), &Answer::mutable_raw_get, &RawService::RawGet);
    case Request::kRawBatchGet:
      return Begin(call, id, r.raw_batch_get(), &Answer::mutable_raw_batch_get, &RawService::RawBatchGet);
    case Request::kRawPut: return Begin(call, id, r.raw_put(), &Answer::mutable_raw_put, &RawService::RawPut);
    case Request::kRawBatchPut:
      return Begin(call, id, r.raw_batch_put(), &Answer::mutable_raw_batch_put, &RawService::RawBatchPut);
    case Request::kRawDelete:
      return Begin(call, id, r.raw_delete(), &Answer::mutable_raw_delete, &RawService::RawDelete);
    case Request::kRawBatchDelete:
      return Begin(call, id, r.raw_batch_delete(), &Answer::mutable_raw_batch_delete, &RawService::RawBatchDelete);
    case Request::kRawScan: return Begin(call, id, r.raw_scan(), &Answer::mutable_raw_scan, &RawService::RawScan);
    case Request::kRawDeleteRange:
      return Begin(call, id, r.raw_delete_range(), &Answer::mutable_raw_delete_range, &RawService::RawDeleteRange);
    default: return Begin(call, id, r.raw_batch_scan(), &Answer::mutable_raw_batch_scan, &RawService::RawBatchScan);
  }
}

void BatchCommands::BeginTransactional(GrpcServerCall& call, uint64_t id, const BatchCommandsRequest::Request& r) {
#define ORRERY_BEGIN_METHOD(name, number, handler, Request, Response, field) \
  if (r.has_##field()) return Begin(call, id, r.field(), &Answer::mutable_##field, &TxnService::name);
#define ORRERY_SKIP_METHOD(...)
  ORRERY_TXN_METHODS(ORRERY_BEGIN_METHOD, ORRERY_SKIP_METHOD)
#undef ORRERY_SKIP_METHOD
#undef ORRERY_BEGIN_METHOD
  if (r.has_gc()) return BeginGc(call, id, r.gc());
  call.Finish(GrpcCode::kUnimplemented, "a batch contains an unknown command");
}

void BatchCommands::BeginGc(GrpcServerCall& call, uint64_t id, const tikvpb::GCRequest& request) {
  if (AccessControl* const access = commands_.parts().access) {
    constexpr std::string_view kPath = "/tikvpb.Tikv/KvGC";
    const auto describe = [](ByteView bytes) { return DescribeMessage(*tikvpb::GCRequest::descriptor(), bytes); };
    const Status allowed =
        access->CheckCall(PrincipalOf(call.caller()), RuleOfGrpc(kPath), kPath, request.SerializeAsString(), describe);
    if (!allowed.ok()) return Add(call, id).mutable_gc()->mutable_error()->set_abort(std::string(allowed.message()));
  }
  commands_.parts().gc.Collect(CallContext{.deadline = call.deadline(), .caller = call.caller()}, request,
                               Slot<tikvpb::KeyErrorResponse>(*this, call, id, &Answer::mutable_gc));
}

bool BatchCommands::AnswerOther(GrpcServerCall& call, uint64_t id, const BatchCommandsRequest::Request& r) {
  using Request = BatchCommandsRequest::Request;
  switch (r.cmd_case()) {
    case Request::kEmpty: Add(call, id).mutable_empty()->set_test_id(r.empty().test_id()); return true;
    case Request::kGetHealthFeedback: {
      kvrpcpb::HealthFeedback health;
      health.set_store_id(commands_.parts().store.value());
      health.set_feedback_seq_no(1);
      health.set_slow_score(1);
      *Add(call, id).mutable_get_health_feedback()->mutable_health_feedback() = health;
      *ready_.mutable_health_feedback() = health;  // Where the Go client looks for it.
      return true;
    }
    // A hint, for caches that Orrery has no need of.
    case Request::kBroadcastTxnStatus: Add(call, id).mutable_broadcast_txn_status(); return true;
    case Request::kFlashbackToVersion: Add(call, id).mutable_flashback_to_version()->set_error(kNotHere); return true;
    case Request::kPrepareFlashbackToVersion:
      Add(call, id).mutable_prepare_flashback_to_version()->set_error(kNotHere);
      return true;
    case Request::kFlush: Add(call, id).mutable_flush()->add_errors()->set_abort(kNotHere); return true;
    case Request::kBufferBatchGet:
      Add(call, id).mutable_buffer_batch_get()->mutable_error()->set_abort(kNotHere);
      return true;
    default: return false;
  }
}

}  // namespace

std::unique_ptr<GrpcHandler> MakeBatchCommands(const StoreCommands& commands) {
  return std::make_unique<BatchCommands>(commands);
}

}  // namespace orrery
