#include "workloads/tikv/tikv_network.h"

#include <algorithm>
#include <utility>

#include "api/kv_api.h"
#include "api/pd/pd_api.h"
#include "api/proto/coprocessor.pb.h"
#include "api/proto/kvrpcpb.pb.h"
#include "api/proto/pdpb.pb.h"
#include "api/region_proto.h"
#include "api/timestamp.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "workloads/requests/region_channel.h"
#include "workloads/tikv/tikv_methods.h"

namespace orrery {
namespace {

/// Most requests travel in batches, as with TiKV's Go client.
constexpr double kBatchedShare = 0.7;
/// Of the other requests to the coprocessor, and the rows of their pages.
constexpr double kStreamedShare = 0.6;
constexpr uint64_t kStreamedRowsMax = 20;
/// Regions are also asked for in our own way, at any store.
constexpr double kRegionsShare = 0.5;
/// Clients of both versions of the API work on the same data.
constexpr double kV2Share = 0.3;
/// Who meets a lock of a large transaction takes away all that it has left in the region.
constexpr double kWholeRegionShare = 0.3;
/// Of the unary requests that TinyKV's service takes with the same messages.
constexpr double kTinyKvShare = 0.3;
/// Of the requests to a store that did not answer the last one.
constexpr double kForwardedShare = 0.5;
/// Of the generated requests to a store that did, so that their boundary values are forwarded too.
constexpr double kGeneratedForwardedShare = 0.15;

bool HasTinyKvAlias(StoreMethod method) {
  constexpr StoreMethod kAliased[] = {
      StoreMethod::kKvGet,           StoreMethod::kKvScan,        StoreMethod::kKvCommit,
      StoreMethod::kKvBatchRollback, StoreMethod::kRawGet,        StoreMethod::kRawPut,
      StoreMethod::kRawDelete,       StoreMethod::kKvResolveLock, StoreMethod::kCoprocessor};
  return std::ranges::find(kAliased, method) != std::end(kAliased);
}

bool IsTransactional(StoreMethod method) {
  return method >= StoreMethod::kKvGet;
}

template <class Message>
Message Parse(const Bytes& bytes) {
  Message message;
  ORRERY_ASSERT(message.ParseFromString(bytes));
  return message;
}

/// Of the coprocessor's requests, only a tipb.DAGRequest has a streamed form.
bool MayBeStreamed(const TikvMethod& method, const Bytes& request) {
  constexpr int64_t kDagRequestType = 103;
  return method.method == StoreMethod::kCoprocessor && Parse<coprocessor::Request>(request).tp() == kDagRequestType;
}

/// Of a request that changes nothing.
Status Unavailable(const Status& why) {
  return Status(StatusCode::kUnavailable, why.ToString());
}

Bytes KnownRegions(const Bytes& message, uint64_t clock_ms) {
  const auto response = Parse<pdpb::ScanRegionsResponse>(message);
  RegionsResponse known;
  known.clock_ms = clock_ms;
  for (const pdpb::Region& each : response.regions()) {
    known.regions.push_back(KnownRegion{
        .region = FromProto(each.region()), .leader = StoreId(each.leader().store_id()), .leader_address = {}});
  }
  return Encode(known);
}

}  // namespace

TikvNetwork::TikvNetwork(Runtime& runtime, AddressesOf addresses)
    : runtime_(runtime), random_(runtime.random.Split("tikv network")), addresses_(std::move(addresses)) {}
TikvNetwork::~TikvNetwork() = default;

Endpoint TikvNetwork::self() const {
  return runtime_.network.self();
}

void TikvNetwork::Listen(Channel channel, Receiver* receiver) {
  if (channel == Channel::kRpc) receiver_ = receiver;
  runtime_.network.Listen(channel, receiver);
}

size_t TikvNetwork::QueuedBytes(Endpoint to) const {
  return runtime_.network.QueuedBytes(to);
}

void TikvNetwork::Send(Endpoint to, Channel channel, Bytes message) {
  if (channel == Channel::kRpc) {
    if (const std::vector<ByteView> calls = RpcFramesIn(message); calls.size() > 1) {
      for (const ByteView call : calls) Send(to, channel, Bytes(call));  // TiKV's protocol has no bundles.
      return;
    }
    const Result<RpcFrameKind> kind = PeekRpcFrameKind(message);
    ORRERY_ASSERT(kind.ok());
    if (*kind == RpcFrameKind::kRequest && SendByGrpc(to, DecodeRpcRequest(message).value())) return;
  }
  runtime_.network.Send(to, channel, std::move(message));
}

bool TikvNetwork::SendByGrpc(Endpoint to, const RpcRequestFrame& request) {
  const Deadline deadline = request.budget ? Deadline::After(runtime_.clock.Now(), *request.budget) : Deadline::Never();
  if (FindTikvMethod(request.method) != nullptr) {
    AskStore(to, request, deadline);
  } else if (request.method == RpcMethod(PdMethod::kTimestamps)) {
    AskForTimestamps(to, request);
  } else if (request.method == RpcMethod(KvMethod::kRegions) &&
             random_.Split("regions").Split(request.id.sequence).Chance(kRegionsShare)) {
    AskForRegions(to, request, deadline);
  } else {
    return false;
  }
  ++sent_;
  ORRERY_PROBE(runtime_.probes, "tikv.request_sent");
  return true;
}

GrpcLine& TikvNetwork::LineTo(const std::string& address, const std::string& forwarded_host) {
  std::unique_ptr<GrpcLine>& line = lines_[address + " " + forwarded_host];
  if (line == nullptr) line = std::make_unique<GrpcLine>(runtime_, address, forwarded_host);
  return *line;
}

NodeId TikvNetwork::FirstHopTo(NodeId store, const RpcRequestFrame& request) {
  Random draw = random_.Split("forward").Split(request.id.sequence);
  const bool is_silent = answers_.contains(store) && !answers_.at(store);
  const bool is_generated = request.payload.find(kGeneratedRequestSource) != ByteView::npos;
  if (!draw.Chance(is_silent ? kForwardedShare : is_generated ? kGeneratedForwardedShare : 0)) return store;
  std::vector<NodeId> others;
  for (const auto& [other, answers] : answers_) {
    if (answers && other != store) others.push_back(other);
  }
  return others.empty() ? store : others[draw.Below(others.size())];
}

void TikvNetwork::AskStore(Endpoint to, const RpcRequestFrame& request, Deadline deadline) {
  const TikvMethod& method = *FindTikvMethod(request.method);
  const bool batched = method.batched != nullptr && random_.Split(request.id.sequence).Chance(kBatchedShare);
  const bool transactional = IsTransactional(method.method);                           // Raw clients speak V2 anyway.
  const bool speaks_v2 = transactional && method.method != StoreMethod::kCoprocessor;  // TiDB asks that by V1.
  const std::optional<Keyspace> named = speaks_v2 ? KeyspaceOf(method, request.payload) : std::nullopt;
  const Keyspace keyspace = named.value_or(Keyspace());
  const bool v2 = named || (speaks_v2 && random_.Split("v2").Split(request.id.sequence).Chance(kV2Share));
  Bytes asked(request.payload);
  if (method.method == StoreMethod::kKvResolveLock &&
      random_.Split("whole").Split(request.id.sequence).Chance(kWholeRegionShare)) {
    auto all = Parse<kvrpcpb::ResolveLockRequest>(asked);
    if (all.context().request_source() != kGeneratedRequestSource) all.clear_keys();
    asked = all.SerializeAsString();
  }
  if (v2) asked = ToApiV2(method, keyspace, asked);
  const NodeId hop = FirstHopTo(to.node, request);
  const auto done = [this, to, hop, id = request.id, &method, batched, transactional, v2,
                     keyspace](Result<Bytes> answer) {
    // A store that failed to forward to a healthy one is not asked to do so again, until it has answered.
    if (hop == to.node || (!answer.ok() && answers_[to.node])) answers_[hop] = answer.ok();
    // TiKV's Go client checks a silent store every second, so it does not forward for long to one that is well.
    if (hop != to.node && !answer.ok() && !answers_[to.node]) answers_.erase(to.node);
    if (hop != to.node && answer.ok()) ORRERY_PROBE(runtime_.probes, "tikv.forwarded_request_answered");
    if (answer.ok() && batched) answer = FromBatched(method, *answer);
    if (answer.ok() && transactional)
      answer = v2 ? FromApiV2(method, keyspace, *answer) : WithRowBorders(method, *answer);
    Answer(to, id, answer);
  };
  GrpcLine& line = LineTo(addresses_(hop).store, hop == to.node ? "" : addresses_(to.node).store);
  if (batched) {
    line.AskInBatch(ToBatched(method, asked), done);
  } else if (Random draw = random_.Split("stream").Split(request.id.sequence);
             MayBeStreamed(method, asked) && draw.Chance(kStreamedShare)) {
    ORRERY_PROBE(runtime_.probes, "tikv.coprocessor_stream");
    auto in_pages = Parse<coprocessor::Request>(asked);
    in_pages.set_paging_size(draw.Below(kStreamedRowsMax));
    line.Ask(method.path() + "Stream", in_pages.SerializeAsString(), deadline, done, JoinCoprocessorStream);
  } else if (MayBeStreamed(method, asked) && hop == to.node && draw.Chance(kStreamedShare)) {
    ORRERY_PROBE(runtime_.probes, "tikv.batch_coprocessor");
    line.Ask("/tikvpb.Tikv/BatchCoprocessor", ToBatchCoprocessor(asked), deadline, done, JoinBatchCoprocessor);
  } else if (HasTinyKvAlias(method.method) && random_.Split("tinykv").Split(request.id.sequence).Chance(kTinyKvShare)) {
    ORRERY_PROBE(runtime_.probes, "tikv.tinykv_request_sent");
    line.Ask(std::string("/tinykvpb.TinyKv/") + method.name(), asked, deadline, done);
  } else {
    line.Ask(method.path(), asked, deadline, done);
  }
}

Timestamp TikvNetwork::Hear(const pdpb::Timestamp& told, uint32_t count, Timestamp after) {
  const Timestamp last = MakeTimestamp(static_cast<uint64_t>(told.physical()), static_cast<uint64_t>(told.logical()));
  ORRERY_ASSERT_THAT(last.value() >= after.value() + count,
                     "the placement driver returned a time from before the request");
  newest_ = std::max(newest_, last);
  return last;
}

/// Two requests at a time, as many callers would make them: nobody needs what the first one brings, but each has to get
/// its own.
void TikvNetwork::AskForTimestamps(Endpoint to, const RpcRequestFrame& request) {
  const uint32_t wanted = DecodePd<TakeRequest>(request.payload).value().count;
  const auto before = std::make_shared<Timestamp>(newest_);
  const auto ask = [&, this](uint32_t count, std::function<void(Result<Timestamp>)> done) {
    pdpb::TsoRequest question;
    question.set_count(count);
    LineTo(addresses_(to.node).placement)
        .AskInOrder("/pdpb.PD/Tso", question.SerializeAsString(),
                    [this, count, before, done = std::move(done)](const Result<Bytes>& answer) {
                      if (!answer.ok()) return done(answer.status());
                      const auto response = Parse<pdpb::TsoResponse>(*answer);
                      ORRERY_ASSERT_THAT(response.count() == count, "the answer to another request for timestamps");
                      *before = Hear(response.timestamp(), count, *before);
                      done(*before);
                    });
  };
  ask(wanted + 1, [](const Result<Timestamp>&) {});
  ask(wanted, [this, to, id = request.id](const Result<Timestamp>& last) {
    // Whoever does not lead refuses, and a timestamp that got lost does no harm.
    Answer(
        to, id,
        last.ok() ? Result<Bytes>(EncodePd(last->value())) : Status(StatusCode::kNotLeader, last.status().ToString()));
  });
}

/// First for the time, by which a client opens its sessions, then for the regions.
void TikvNetwork::AskForRegions(Endpoint to, const RpcRequestFrame& request, Deadline deadline) {
  const RegionsRequest range = Decode<RegionsRequest>(request.payload).value();
  pdpb::ScanRegionsRequest wanted;
  wanted.set_start_key(range.begin);
  wanted.set_end_key(range.end);
  GrpcLine& line = LineTo(addresses_(to.node).placement);
  line.Ask("/pdpb.PD/GetMinTS", pdpb::GetMinTSRequest().SerializeAsString(), deadline,
           [this, to, id = request.id, deadline, wanted, &line, after = newest_](const Result<Bytes>& time) {
             if (!time.ok()) return Answer(to, id, Unavailable(time.status()));
             const Timestamp now = Hear(Parse<pdpb::GetMinTSResponse>(*time).timestamp(), 1, after);
             line.Ask("/pdpb.PD/ScanRegions", wanted.SerializeAsString(), deadline,
                      [this, to, id, clock_ms = PhysicalMs(now)](const Result<Bytes>& regions) {
                        if (!regions.ok()) return Answer(to, id, Unavailable(regions.status()));
                        Answer(to, id, KnownRegions(*regions, clock_ms));
                      });
           });
}

void TikvNetwork::Answer(Endpoint from, RpcCallId id, const Result<Bytes>& answer) {
  if (receiver_ == nullptr) return;
  const std::string words(answer.status().message());
  RpcResponseFrame frame{.id = id, .code = static_cast<uint8_t>(answer.code()), .message = words, .payload = {}};
  if (answer.ok()) frame.payload = *answer;
  Bytes message = EncodeRpcResponse(frame);
  Scheduler::CallOnMainStack([&] { receiver_->OnMessage(from, std::move(message)); });
}

}  // namespace orrery
