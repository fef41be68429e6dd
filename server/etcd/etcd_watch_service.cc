#include "server/etcd/etcd_watch_service.h"

#include <deque>
#include <memory>
#include <utility>

#include "api/etcd_version.h"
#include "pd/etcd/etcd_limits.h"
#include "pd/etcd/etcd_watchers.h"
#include "pd/state/pd_machine.h"
#include "raft/region/peer.h"
#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/process.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr size_t kEtcdStreamsMax = 1024;
/// For all watchers of a member, as EtcdWatchers counts, and for the unhandled requests of one stream.
constexpr size_t kEtcdWatcherBytesMax = size_t{8} << 20;
constexpr Duration kEtcdProgressInterval = minutes(10);
/// A stream that requires a leader outlasts an ordinary election.
constexpr Duration kEtcdLeaderlessMax = seconds(3);
constexpr Duration kEtcdWatchPollInterval = seconds(1);

}  // namespace

class EtcdWatchService::Stream final : public GrpcHandler {
 public:
  explicit Stream(EtcdWatchService& service)
      : service_(service),
        member_(service.member_),
        runtime_(member_.parts().runtime),
        watchers_(service.index_, [this] { wake_.NotifyAll(); }) {}

  void OnMessage(GrpcServerCall& call, ByteView message) override {
    if (waiting_bytes_ > kEtcdWatcherBytesMax) return FinishEtcdCall(call, EtcdTooManyRequests());
    waiting_bytes_ += message.size() + sizeof(Waiting);
    waiting_.push_back({.message = Bytes(message), .answered_revision = member_.answered_revision()});
    wake_.NotifyAll();
    if (std::exchange(is_begun_, true)) return;
    if (service_.is_stopped_) return FinishEtcdCall(call, EtcdStopped());
    const uint64_t number = ++service_.begun_;
    // The call keeps its handler alive.
    const auto serve = [this, number, held = call.shared_from_this()] {
      const Registration registration(*this, *held, number);
      const Status status = Serve(*held, number);
      status.ok() ? held->Finish() : FinishEtcdCall(*held, status);
    };
    if (!service_.streams_.TrySpawn({"etcd watch", number}, serve)) FinishEtcdCall(call, EtcdTooManyRequests());
  }
  void OnHalfClose(GrpcServerCall& call) override {
    if (!is_begun_) return call.Finish();
    is_half_closed_ = true;
    wake_.NotifyAll();
  }
  void OnSent(GrpcServerCall& /*call*/) override {
    is_sending_ = false;
    wake_.NotifyAll();
  }
  void OnGone() override { wake_.NotifyAll(); }

 private:
  /// A request that has not been handled yet.
  struct Waiting {
    Bytes message;
    int64_t answered_revision = 0;  ///< The member's, when the request arrived.
  };

  /// Keeps the service's accounts, and ends the call if its fiber is cancelled.
  class Registration {
   public:
    Registration(Stream& stream, GrpcServerCall& call, uint64_t number)
        : stream_(stream), call_(call), number_(number) {
      EtcdWatchService& service = stream.service_;
      ++service.served_;
      if (service.follower_.running()) return;
      service.follower_ =
          stream.runtime_.domain.Spawn({"etcd follower", number}, [&service] { service.FollowReplica(); });
    }
    ~Registration() {
      stream_.service_.waking_.erase(number_);
      --stream_.service_.served_;
      stream_.service_.watcher_bytes_ -= stream_.watchers_.cost();
      stream_.watchers_.Clear();
      FinishEtcdCall(call_, EtcdStopped());
    }
    Registration(const Registration&) = delete;
    Registration& operator=(const Registration&) = delete;

   private:
    Stream& stream_;
    GrpcServerCall& call_;
    const uint64_t number_;
  };

  bool IsOver(const GrpcServerCall& call) const {
    return call.gone() || (is_half_closed_ && waiting_.empty() && watchers_.empty());
  }

  /// Suspends.
  Status Serve(GrpcServerCall& call, uint64_t number) {
    ORRERY_RETURN_IF_ERROR(member_.AwaitFirstLeader(call));
    if (call.requires_leader() && !member_.KnowsLeader()) return EtcdNoLeader();
    // Legal: clients cannot choose the interval.
    const Duration interval =
        runtime_.probes.Buggify("server.etcd.frequent_progress", 0.5) ? Duration() : kEtcdProgressInterval;
    Instant led_at = runtime_.clock.Now();
    Instant progress_at = led_at;
    MemoryAccount::Charge charge(&runtime_.process.memory());
    while (!IsOver(call)) {
      const Instant now = runtime_.clock.Now();
      if (member_.KnowsLeader()) led_at = now;
      if (call.requires_leader() && now - led_at > kEtcdLeaderlessMax) return EtcdNoLeader();
      if (now - progress_at >= interval + kEtcdWatchPollInterval / 2) {
        progress_at = now;
        watchers_.OnProgressInterval();
      }
      ORRERY_ASSIGN_OR_RETURN(const bool has_worked, Work(call));
      if (!charge.Set(watchers_.cost() + waiting_bytes_).ok()) return EtcdTooManyRequests();
      if (has_worked) {
        AwaitClient(call);
      } else if (!IsOver(call)) {
        const Deadline next_poll = Deadline::After(now, kEtcdWatchPollInterval);
        if (!waiting_.empty() || !watchers_.are_all_indexed()) service_.waking_[number] = &wake_;
        bool was_woken = false;
        (void)wake_.AwaitUntil(next_poll, [&was_woken] { return std::exchange(was_woken, true); });
        service_.waking_.erase(number);
      }
    }
    return Status::Ok();
  }

  /// False: no request waits, or the first one has to wait for the replica. Does not suspend.
  Result<bool> HandleRequest(const EtcdState& state, EtcdWatchers::Responses& responses) {
    if (waiting_.empty()) return false;
    const Waiting& first = waiting_.front();
    etcdserverpb::WatchRequest request;
    if (!request.ParseFromString(first.message)) return Status(StatusCode::kInvalidArgument, "malformed WatchRequest");
    // A watcher that begins now must not get a write that this member has acknowledged already.
    const bool begins_now = request.has_create_request() && request.create_request().start_revision() == 0;
    if (begins_now && state.head().revision < first.answered_revision) return false;
    const bool has_capacity = service_.watcher_bytes_ + first.message.size() < kEtcdWatcherBytesMax;
    waiting_bytes_ -= first.message.size() + sizeof(Waiting);
    waiting_.pop_front();
    watchers_.Handle(request, has_capacity, state, responses);
    return true;
  }

  /// False: there was nothing to do. Does not suspend.
  Result<bool> Step(const PdMachine& machine, EtcdWatchers::Responses& responses) {
    const EtcdState& state = machine.etcd();
    ORRERY_PROBE(runtime_.probes, "server.etcd.watch_step");
    const size_t cost_before = watchers_.cost();
    ORRERY_ASSIGN_OR_RETURN(const bool has_handled, HandleRequest(state, responses));
    const bool has_worked =
        has_handled || watchers_.Step(state, responses, EtcdRevisionAt(machine.state().timeline().revision_floor_ms));
    ORRERY_ASSERT(service_.watcher_bytes_ >= cost_before);
    ORRERY_ASSERT(waiting_.empty() == (waiting_bytes_ == 0));
    for (const etcdserverpb::WatchResponse& response : responses) {
      int64_t previous = 0;
      for (const auto& event : response.events()) {
        const int64_t revision = event.kv().mod_revision();
        ORRERY_ASSERT(previous <= revision && revision <= state.head().revision);
        previous = revision;
      }
    }
    service_.watcher_bytes_ += watchers_.cost() - cost_before;
    return has_worked;
  }

  /// One Step. Its responses go to the connection at once, whose buffers are bounded. Suspends, but after finding
  /// nothing to do it does not, so that no change is missed.
  Result<bool> Work(GrpcServerCall& call) {
    const MutexLock lock(service_.working_);
    const PdMachine* machine = member_.machine();
    if (machine == nullptr) return EtcdNoLeader();
    EtcdWatchers::Responses responses;
    ORRERY_ASSIGN_OR_RETURN(const bool has_worked, Step(*machine, responses));
    if (!has_worked) return false;
    for (etcdserverpb::WatchResponse& response : responses) {
      if (response.events_size() > 0) ORRERY_PROBE(runtime_.probes, "server.etcd.events_sent");
      member_.Sign(*response.mutable_header());
      const size_t bytes = response.ByteSizeLong();
      unsent_bytes_ += bytes;
      YieldAfterWork(WorkOfBytes(bytes));
      call.Send(response);
    }
    YieldAfterWork();
    return true;
  }

  /// Suspends while the client is behind.
  void AwaitClient(GrpcServerCall& call) {
    constexpr size_t kUnsentBytesMax = size_t{256} << 10;
    if (unsent_bytes_ < kUnsentBytesMax) return;
    unsent_bytes_ = 0;
    is_sending_ = true;
    call.AskWhenSent();
    wake_.Await([&] { return !is_sending_ || call.gone(); });
  }

  EtcdWatchService& service_;
  EtcdMember& member_;
  Runtime& runtime_;
  EtcdWatchers watchers_;
  std::deque<Waiting> waiting_;
  size_t waiting_bytes_ = 0;
  size_t unsent_bytes_ = 0;  ///< Since the client was last known to have made room for everything.
  bool is_begun_ = false;
  bool is_half_closed_ = false;
  bool is_sending_ = false;
  Condition wake_{"etcd watch"};
};

EtcdWatchService::EtcdWatchService(EtcdMember& member)
    : member_(member),
      index_(member.parts().runtime.random.Split("etcd watchers")),
      streams_(member.parts().runtime.domain, "etcd watches", kEtcdStreamsMax) {}

void EtcdWatchService::AddMethods(GrpcMethods& methods) {
  methods.Add("/etcdserverpb.Watch/Watch", [this] { return std::make_unique<Stream>(*this); });
}

void EtcdWatchService::Stop() {
  is_stopped_ = true;
  streams_.CancelAll();
}

void EtcdWatchService::FollowReplica() {
  int64_t announced = 0;
  while (served_ > 0) {
    Peer* peer = member_.peer();
    if (peer == nullptr) return;  // The streams find that out too.
    const EtcdState& state = member_.machine()->etcd();
    if (!index_.Dispatch(state)) {
      YieldAfterWork();
      continue;
    }
    const int64_t revision = state.head().revision;
    if (std::exchange(announced, revision) != revision) {
      for (const auto& [number, wake] : waking_) wake->NotifyAll();
    }
    peer->AwaitApply(Deadline::After(member_.parts().runtime.clock.Now(), kEtcdWatchPollInterval));
  }
}

}  // namespace orrery
