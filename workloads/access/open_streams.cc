#include "workloads/access/open_streams.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "api/feed_scope.h"
#include "api/proto/etcdserverpb.pb.h"
#include "api/proto/watchpb.pb.h"
#include "client/feed/change_feed.h"
#include "client/keyspace_client.h"
#include "client/transaction.h"
#include "runtime/base/span_set.h"
#include "workloads/admin/pd_gateway.h"

namespace orrery {
namespace {

class OpenRedisStream final : public OpenStream {
 public:
  /// `repeated`, unless it is empty, is a blocking command that is sent again after each reply.
  OpenRedisStream(Runtime& runtime, std::string address, RedisCommands setup, RedisWords repeated)
      : runtime_(runtime), address_(std::move(address)), setup_(std::move(setup)), repeated_(std::move(repeated)) {}

  Result<Bytes> Receive(Deadline deadline) override {
    if (!visit_) return Open(deadline);
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer message,
                            repeated_.empty() ? visit_->TakeAnswer(deadline) : visit_->Ask(repeated_, deadline));
    return message.ToString();
  }

 private:
  Result<Bytes> Open(Deadline deadline) {
    ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, RedisVisit::Open(runtime_, address_, deadline));
    visit_.emplace(std::move(visit));
    Bytes first_error;
    for (const RedisWords& command : setup_) {
      ORRERY_ASSIGN_OR_RETURN(const RedisAnswer reply, visit_->Ask(command, deadline));
      if (first_error.empty() && !reply.Outcome().ok()) first_error = reply.ToString();
    }
    return first_error;
  }

  Runtime& runtime_;
  const std::string address_;
  const RedisCommands setup_;
  const RedisWords repeated_;
  std::optional<RedisVisit> visit_;
};

constexpr char kFeedPath[] = "/watchpb.Feed/Watch";

class OpenGrpcStream final : public OpenStream {
 public:
  OpenGrpcStream(PdGateway& gateway, size_t member, std::string path, Bytes request)
      : gateway_(gateway), member_(member), path_(std::move(path)), request_(std::move(request)) {}

  Result<Bytes> Receive(Deadline deadline) override {
    if (call_ == nullptr) {
      ORRERY_ASSIGN_OR_RETURN(call_, gateway_.Open(path_, member_, deadline));
      call_->Send(request_);
    }
    ORRERY_ASSIGN_OR_RETURN(Bytes message, call_->Receive(deadline));
    watchpb::WatchResponse response;
    if (path_ == kFeedPath && response.ParseFromString(message) && !response.cursor().empty()) {
      const ClusterId cluster(std::stoull(response.cursor()));
      checkpoint_ = ParseFeedCursor(cluster, response.cursor()).value().at;
    }
    return message;
  }
  Timestamp checkpoint() const override { return checkpoint_; }

 private:
  PdGateway& gateway_;
  const size_t member_;
  const std::string path_;
  const Bytes request_;
  std::unique_ptr<PdStream> call_;
  Timestamp checkpoint_;
};

class OpenNativeFeed final : public OpenStream {
 public:
  /// An empty `keyspace` is the default one.
  OpenNativeFeed(WorkloadClient& client, std::string keyspace) : client_(client), keyspace_(std::move(keyspace)) {}

  Result<Bytes> Receive(Deadline deadline) override {
    if (!feed_) {
      FeedOptions options{.scope = {.prefix = kStreamedPrefix}};
      if (!keyspace_.empty()) {
        ORRERY_ASSIGN_OR_RETURN(const KeyspaceOverview found, FindKeyspace(*client_.pd, keyspace_, deadline));
        options.scope.keyspace = Keyspace{found.id};
      }
      feed_.emplace(client_.transactions->regions(), *client_.rpc, *client_.pd, std::move(options));
    }
    ORRERY_ASSIGN_OR_RETURN(const FeedBatch batch, feed_->Next(deadline));
    Bytes values;
    for (const FeedEvent& event : batch.events) values += event.value;
    checkpoint_ = std::max(checkpoint_, batch.checkpoint);
    return values;
  }
  Timestamp checkpoint() const override { return checkpoint_; }

 private:
  WorkloadClient& client_;
  const std::string keyspace_;
  std::optional<ChangeFeed> feed_;
  Timestamp checkpoint_;
};

void AddRedisStreams(Runtime& runtime, const StreamTargets& targets, Random& draw, std::vector<NamedStream>& streams) {
  const auto add = [&](const char* name, StreamDue due, RedisCommands setup, RedisWords repeated = {}) {
    const bool monitors = !setup.empty() && setup.front().front() == "MONITOR";
    const std::string& address =
        monitors ? targets.monitored_address : targets.redis_addresses.at(draw.Below(targets.redis_addresses.size()));
    setup.insert(setup.begin(), targets.login);
    streams.push_back(
        {.name = name,
         .stream = std::make_unique<OpenRedisStream>(runtime, address, std::move(setup), std::move(repeated)),
         .due = address == targets.monitored_address ? due : StreamDue::kNever,
         .is_for_administrators = monitors});
  };
  const Bytes pattern = Bytes(kStreamedPrefix) + "*";
  add("SUBSCRIBE", StreamDue::kAtOnce, {{"SUBSCRIBE", kStreamedChannel}});
  add("PSUBSCRIBE", StreamDue::kAtOnce, {{"PSUBSCRIBE", pattern}});
  add("SSUBSCRIBE", StreamDue::kAtOnce, {{"SSUBSCRIBE", kStreamedChannel}});
  add("keyspace notifications", StreamDue::kNever, {{"PSUBSCRIBE", "__keyspace@0__:" + pattern}});
  add("CLIENT TRACKING", StreamDue::kNever,
      {{"HELLO", "3"}, {"CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", kStreamedPrefix}});
  add("MONITOR", StreamDue::kAtOnce, {{"MONITOR"}});
  add("BLPOP", StreamDue::kNever, {}, {"BLPOP", kStreamedList, "0"});
  add("XREAD", StreamDue::kNever, {}, {"XREAD", "BLOCK", "0", "STREAMS", kStreamedLog, "$"});
}

void AddGrpcStreams(PdGateway& gateway, Random& draw, std::vector<NamedStream>& streams) {
  const auto add = [&](std::string name, const char* path, const google::protobuf::MessageLite& request) {
    const bool is_feed = std::string_view(path) == kFeedPath;
    streams.push_back(
        {.name = std::move(name),
         .stream = std::make_unique<OpenGrpcStream>(gateway, draw.NextU64(), path, request.SerializeAsString()),
         .due = is_feed ? StreamDue::kCheckpoint : StreamDue::kNever,
         .is_for_administrators = !is_feed});
  };
  etcdserverpb::WatchRequest watch;
  watch.mutable_create_request()->set_key(kStreamedPrefix);
  watch.mutable_create_request()->set_range_end(SpanOfPrefix(kStreamedPrefix).end);
  add("an etcd watch", "/etcdserverpb.Watch/Watch", watch);
  watchpb::WatchRequest feed;
  feed.set_prefix(kStreamedPrefix);
  add("a gRPC feed", kFeedPath, feed);
  feed.set_keyspace(kStreamedKeyspace);
  add("a gRPC feed of a keyspace", kFeedPath, feed);
}

}  // namespace

std::vector<NamedStream> MakeStreams(WorkloadClient& client, const StreamTargets& targets, Random& draw) {
  std::vector<NamedStream> streams;
  streams.push_back(
      {.name = "a native feed", .stream = std::make_unique<OpenNativeFeed>(client, ""), .due = StreamDue::kCheckpoint});
  streams.push_back({.name = "a native feed of a keyspace",
                     .stream = std::make_unique<OpenNativeFeed>(client, kStreamedKeyspace),
                     .due = StreamDue::kCheckpoint});
  AddRedisStreams(client.runtime, targets, draw, streams);
  if (client.pd_gateway != nullptr) AddGrpcStreams(*client.pd_gateway, draw, streams);
  return streams;
}

}  // namespace orrery
