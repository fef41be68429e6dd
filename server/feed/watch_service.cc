#include "server/feed/watch_service.h"

#include "api/access/access_denied.h"
#include "api/proto/feedpb.pb.h"
#include "client/keyspace_client.h"
#include "client/pd_client.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/retry.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "server/feed/watch_events.h"
#include "server/store/access/access_control.h"
#include "server/tikv/fiber_stream.h"

namespace orrery {
namespace {

constexpr size_t kWatchesMax = 64;
constexpr char kTooManyWatches[] = "the store serves 64 feeds already";
constexpr size_t kWatchBufferBytes = size_t{4} << 20;
constexpr size_t kWatchPageBytes = size_t{256} << 10;
/// Below the 4 MiB that gRPC's clients accept by default, unless one value is larger.
constexpr size_t kWatchMessageBytes = size_t{512} << 10;
/// After so long without progress the client is told why.
constexpr Duration kWatchStepTimeout = seconds(30);
constexpr Duration kCursorInterval = seconds(1);
/// A feed whose client has not taken a message for so long gives way to others.
constexpr Duration kWatchStalledAfter = seconds(2);
constexpr Duration kWatchMemoryPoll = milliseconds(20);

GrpcCode GrpcCodeOfFeed(const Status& status) {
  if (IsAccessDenied(status)) return GrpcCode::kPermissionDenied;
  switch (status.code()) {
    case StatusCode::kCompacted: return GrpcCode::kOutOfRange;
    case StatusCode::kNotFound:
    case StatusCode::kInvalidArgument: return GrpcCode::kInvalidArgument;
    case StatusCode::kVersionMismatch: return GrpcCode::kFailedPrecondition;
    case StatusCode::kBusy: return GrpcCode::kResourceExhausted;
    default: return GrpcCode::kUnavailable;
  }
}

/// The memory of one batch while it is delivered. Feeds whose clients do not read may fill only half of the memory for
/// requests, so that they cannot keep out everybody's large requests.
class HeldBatch {
 public:
  /// Both outlive it. `total` counts the bytes of all batches.
  HeldBatch(MemoryAccount& memory, size_t& total) : memory_(memory), charge_(&memory), total_(total) {}
  ~HeldBatch() { total_ -= charge_.bytes(); }
  HeldBatch(const HeldBatch&) = delete;
  HeldBatch& operator=(const HeldBatch&) = delete;

  /// kBusy names the limit. Requires: it holds nothing yet.
  Status Hold(size_t bytes) {
    if (bytes > MemoryAccount::kTinyBytes && total_ > 0 && total_ + bytes > memory_.share() / 2) {
      return {StatusCode::kBusy, "this store's feeds would hold more than an eighth of limits.memory_bytes"};
    }
    ORRERY_RETURN_IF_ERROR(charge_.Set(bytes));
    total_ += bytes;
    return Status::Ok();
  }

 private:
  MemoryAccount& memory_;
  MemoryAccount::Charge charge_;
  size_t& total_;
};

}  // namespace

class WatchService::Handler final : public FiberStream<watchpb::WatchRequest> {
 public:
  explicit Handler(WatchService& service) : FiberStream(service.calls_), service_(service), parts_(service.parts_) {}

  std::optional<Status> CheckGrants(const Rights& rights) const override {
    return admitted_ ? std::optional(CheckKeys(rights, *admitted_)) : std::nullopt;
  }

  bool IsStalled() const {
    return sending_since_ && parts_.runtime.clock.Now() - *sending_since_ >= kWatchStalledAfter;
  }
  size_t batch_bytes() const { return batch_bytes_; }
  /// Its fiber frees the batch and ends the call. Requires: IsStalled().
  void GiveWay() {
    has_given_way_ = true;
    StopWaiting();
  }

 private:
  /// One of the store's places for feeds, until it is destroyed or the feed gives way.
  struct Place {
    WatchService& service;
    uint64_t number;
    ~Place() { service.feeds_.erase(number); }
  };

  void Serve(GrpcServerCall& call, watchpb::WatchRequest& request) override {
    if (parts_.pd == nullptr)
      return call.Finish(GrpcCode::kFailedPrecondition, "a change feed needs a placement driver");
    if (service_.is_stopped_) return;
    const Status status = Follow(call, request);
    call.Finish(GrpcCodeOfFeed(status), status.message());
  }

  Deadline Soon() const { return Deadline::After(parts_.runtime.clock.Now(), kWatchStepTimeout); }

  /// Suspends.
  Result<FeedOptions> ReadOptions(const watchpb::WatchRequest& request) const {
    FeedOptions options{
        .snapshot = request.snapshot(), .buffer_bytes = kWatchBufferBytes, .page_bytes = kWatchPageBytes};
    options.scope.prefix = request.prefix();
    if (request.redis()) options.scope.redis_database = request.redis_database();
    if (!request.cursor().empty()) {
      ORRERY_ASSIGN_OR_RETURN(options.cursor, ParseFeedCursor(parts_.cluster, request.cursor()));
    }
    if (!request.keyspace().empty() && request.keyspace() != kDefaultKeyspaceName) {
      ORRERY_ASSIGN_OR_RETURN(const KeyspaceOverview keyspace, FindKeyspace(*parts_.pd, request.keyspace(), Soon()));
      options.scope.keyspace = Keyspace{keyspace.id};
    }
    ORRERY_RETURN_IF_ERROR(options.scope.Validate());
    return options;
  }

  static Status CheckPresent(const GrpcServerCall& call) {
    return call.gone() ? Status(StatusCode::kCancelled, "the client has gone") : Status::Ok();
  }

  /// Its requests reach the stores with a store's rights, so the client's are checked here, and then by CheckGrants.
  Status Admit(const GrpcServerCall& call, const FeedScope& scope) {
    ORRERY_RETURN_IF_ERROR(CheckPresent(call));
    if (parts_.access == nullptr) return Status::Ok();
    ToProto(scope, *admitted_.emplace().mutable_scope());
    return parts_.access->CheckRequest(call.caller(), *admitted_);
  }

  /// Ends only with an error. Suspends.
  Status Follow(GrpcServerCall& call, const watchpb::WatchRequest& request) {
    ORRERY_ASSIGN_OR_RETURN(const FeedOptions options, ReadOptions(request));
    ORRERY_RETURN_IF_ERROR(Admit(call, options.scope));
    if (service_.feeds_.size() >= kWatchesMax && !service_.EndStalledFeed(0))
      return {StatusCode::kBusy, kTooManyWatches};
    const Place place{.service = service_, .number = ++service_.begun_};
    service_.feeds_[place.number] = this;
    if (service_.regions_ == nullptr) {
      service_.regions_ = std::make_unique<RegionCaller>(
          parts_.runtime, parts_.rpc, ClientOptions{.stores = {parts_.store, parts_.pd->believed_leader()}});
    }
    ChangeFeed feed(*service_.regions_, parts_.rpc, *parts_.pd, options);
    for (Instant next_cursor = Instant::Min();;) {
      ORRERY_RETURN_IF_ERROR(CheckPresent(call));
      ORRERY_ASSIGN_OR_RETURN(FeedBatch batch, feed.Next(Soon()));
      if (batch.events.empty() && parts_.runtime.clock.Now() < next_cursor) continue;
      next_cursor = parts_.runtime.clock.Now() + kCursorInterval;
      ORRERY_RETURN_IF_ERROR(Deliver(call, options.scope, batch, feed.cursor()));
    }
  }

  /// Waits while the batches of other feeds take the room. kBusy. Suspends.
  Status AwaitMemory(const GrpcServerCall& call, HeldBatch& held) {
    return Retry(parts_.runtime, Backoff::Every(kWatchMemoryPoll), Soon(), [&]() -> NextTry {
      ORRERY_RETURN_IF_ERROR(CheckPresent(call));
      const Status charged = held.Hold(batch_bytes_);
      if (charged.ok() || service_.held_bytes_ == 0) return charged;
      service_.EndStalledFeed(MemoryAccount::kTinyBytes);
      return NextTry::Later(charged);
    });
  }

  Status Deliver(GrpcServerCall& call, const FeedScope& scope, FeedBatch& batch, const Moment& cursor) {
    HeldBatch held(parts_.runtime.process.memory(), service_.held_bytes_);
    batch_bytes_ = 0;
    for (const FeedEvent& event : batch.events)
      batch_bytes_ += sizeof(event) + event.row_key.size() + event.value.size();
    ORRERY_RETURN_IF_ERROR(AwaitMemory(call, held));
    watchpb::WatchResponse response;
    size_t bytes = 0;
    for (FeedEvent& event : batch.events) {
      if (bytes >= kWatchMessageBytes) {
        ORRERY_RETURN_IF_ERROR(Send(call, std::exchange(response, {})));
        bytes = 0;
      }
      watchpb::Event& told = *response.add_events();
      ToWatchEvent(scope, event, told) ? void(bytes += told.ByteSizeLong()) : response.mutable_events()->RemoveLast();
      YieldAfterWork();
    }
    if (batch.checkpoint != Timestamp()) response.set_cursor(FeedCursor(parts_.cluster, cursor));
    return Send(call, response);
  }

  /// Suspends until the client has made room.
  Status Send(GrpcServerCall& call, const watchpb::WatchResponse& response) {
    ORRERY_RETURN_IF_ERROR(CheckPresent(call));
    sending_since_ = parts_.runtime.clock.Now();
    SendAndWait(call, response);
    sending_since_.reset();
    if (!has_given_way_) return Status::Ok();
    return {StatusCode::kBusy,
            "the client had stopped reading, and other feeds needed the memory; resume from the last cursor"};
  }

  WatchService& service_;
  const Parts& parts_;
  std::optional<feedpb::ChangesRequest> admitted_;  ///< Names the keys that it follows.
  size_t batch_bytes_ = 0;                          ///< Of the latest one.
  std::optional<Instant> sending_since_;            ///< While a message waits for the client.
  bool has_given_way_ = false;
};

WatchService::WatchService(const Parts& parts)
    : parts_(parts),
      // Newcomers need a fiber before they have a place.
      calls_{.group = TaskGroup(parts.runtime.domain, "watches", 2 * kWatchesMax), .refusal = kTooManyWatches} {}

WatchService::~WatchService() = default;

void WatchService::AddMethods(GrpcMethods& methods) {
  methods.Add("/watchpb.Feed/Watch", [this] { return std::make_unique<Handler>(*this); });
}

bool WatchService::EndStalledFeed(size_t bytes_min) {
  auto chosen = feeds_.end();
  for (auto feed = feeds_.begin(); feed != feeds_.end(); ++feed) {
    if (!feed->second->IsStalled() || feed->second->batch_bytes() < bytes_min) continue;
    chosen = feed;
    bytes_min = feed->second->batch_bytes() + 1;
  }
  if (chosen == feeds_.end()) return false;
  ORRERY_PROBE(parts_.runtime.probes, "server.feed.stalled_client_ended");
  chosen->second->GiveWay();
  feeds_.erase(chosen);
  return true;
}

void WatchService::Stop() {
  is_stopped_ = true;
  calls_.group.CancelAll();
}

}  // namespace orrery
