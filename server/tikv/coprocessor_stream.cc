#include "server/tikv/coprocessor_stream.h"

#include <algorithm>
#include <utility>

#include "api/proto/tipb.pb.h"
#include "runtime/base/assert.h"
#include "runtime/base/tunable_size.h"
#include "txn/coprocessor/dag.h"

namespace orrery {
namespace {

/// Unless the request names a number.
constexpr TunableSize kPageRows("size.server.tikv.stream_rows", 1024);

/// A tipb.SelectResponse of datums as a tipb.StreamResponse.
Bytes ToStreamed(const Bytes& page) {
  tipb::SelectResponse whole;
  ORRERY_ASSERT(whole.ParseFromString(page) && whole.encode_type() == tipb::TypeDefault);
  tipb::Chunk rows;
  for (const tipb::Chunk& chunk : whole.chunks()) rows.mutable_rows_data()->append(chunk.rows_data());
  tipb::StreamResponse streamed;
  streamed.set_data(rows.SerializeAsString());
  if (whole.has_error()) *streamed.mutable_error() = whole.error();
  *streamed.mutable_warnings() = whole.warnings();
  streamed.set_warning_count(whole.warning_count());
  return streamed.SerializeAsString();
}

/// Leaves the request what lies before and behind `covered`.
void TakeOff(const coprocessor::KeyRange& covered, coprocessor::Request& request) {
  const auto keep = [&request](const Bytes& start, const Bytes& end) {
    if (start >= end) return;
    coprocessor::KeyRange& left = *request.add_ranges();
    left.set_start(start);
    left.set_end(end);
  };
  for (const coprocessor::KeyRange& range : std::exchange(*request.mutable_ranges(), {})) {
    keep(range.start(), std::min(range.end(), covered.start()));
    keep(std::max(range.start(), covered.end()), range.end());
  }
}

class CoprocessorStream final : public GrpcHandler {
 public:
  explicit CoprocessorStream(const StoreCommands& commands) : commands_(commands) {}

  void OnMessage(GrpcServerCall& call, ByteView message) override {
    if (std::exchange(asked_, true)) return call.Finish(GrpcCode::kInvalidArgument, "more than one request in a call");
    const bool parsed = left_.ParseFromArray(message.data(), static_cast<int>(message.size()));
    if (!parsed || left_.tp() != cop::kDagRequest) {
      return call.Finish(GrpcCode::kInvalidArgument, "streaming supports only tipb.DAGRequest (type 103)");
    }
    google::protobuf::Arena arena;
    const Result<tipb::DAGRequest*> dag = cop::ParseDag(left_.data(), arena);
    if (!dag.ok()) return call.Finish(GrpcCode::kInvalidArgument, dag.status().message());
    (*dag)->set_encode_type(tipb::TypeDefault);  // Readers of streams know no other.
    left_.set_data((*dag)->SerializeAsString());
    if (left_.paging_size() == 0) left_.set_paging_size(kPageRows.Get());
    ComputePage(call);
  }
  void OnHalfClose(GrpcServerCall& call) override {
    if (!asked_) call.Finish(GrpcCode::kInvalidArgument, "no request was received");
  }
  void OnSent(GrpcServerCall& call) override { ComputePage(call); }

 private:
  void ComputePage(GrpcServerCall& call) {
    // The call keeps its handler alive.
    Reply<coprocessor::Response> reply = [this, held = call.shared_from_this()](coprocessor::Response page) {
      SendPage(*held, page);
    };
    commands_.Call(&TxnService::Coprocessor, CallContext{.deadline = call.deadline(), .caller = call.caller()}, left_,
                   std::move(reply));
  }

  void SendPage(GrpcServerCall& call, coprocessor::Response& page) {
    page.set_data(ToStreamed(page.data()));
    if (page.has_region_error() || page.has_locked() || !page.other_error().empty()) {
      page.clear_range();
      call.Send(page);
      return call.Finish();
    }
    ORRERY_ASSERT(!left_.ranges().empty());
    if (!page.has_range()) {
      page.mutable_range()->set_start(left_.ranges().begin()->start());
      page.mutable_range()->set_end(left_.ranges().rbegin()->end());
    }
    TakeOff(page.range(), left_);
    call.Send(page);
    left_.ranges().empty() ? call.Finish() : call.AskWhenSent();
  }

  const StoreCommands& commands_;
  coprocessor::Request left_;  ///< Its ranges are those that no page has covered yet.
  bool asked_ = false;
};

}  // namespace

std::unique_ptr<GrpcHandler> MakeCoprocessorStream(const StoreCommands& commands) {
  return std::make_unique<CoprocessorStream>(commands);
}

}  // namespace orrery
