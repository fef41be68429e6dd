#include "client/kv_client.h"

#include "api/access/access_denied.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/retry.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// A session is given up long before regions forget it: at ten minutes.
constexpr TunableDuration kSessionAge("timeout.client.session", minutes(5), milliseconds(100));

}  // namespace

KvClient::KvClient(Runtime& runtime, RpcClient& rpc, ClientOptions options)
    : runtime_(runtime),
      random_(runtime.random.Split("kv-client").Split(rpc.NextUser())),
      sender_(runtime, rpc, std::move(options), random_) {}

KvClient::~KvClient() = default;

Result<std::vector<KnownRegion>> KvClient::Regions(Bytes begin, Bytes end, Deadline deadline) {
  // What one store knows may be old, and so may be what this client does.
  for (const StoreId store : std::vector<StoreId>(sender_.regions().router().stores())) {
    sender_.regions()
        .Ask(store, RegionsRequest{.begin = begin, .end = end}, deadline)
        .IgnoreError();  // Another may answer.
  }
  std::vector<KnownRegion> regions;
  while (end.empty() || begin < end) {
    ORRERY_ASSIGN_OR_RETURN(const RequestSender::Route route, sender_.Locate(KeyPlace{.row_key = begin}, deadline));
    regions.push_back(KnownRegion{.region = route->region, .leader = route->router.Target()});
    if (route->region.end.empty()) break;
    begin = route->region.end;
  }
  return regions;
}

/// The session for a new write of this row. Regions forget one that is older than ten minutes, by their own clocks: so
/// it begins at the time that a store has just told.
Result<std::shared_ptr<Session>> KvClient::AwaitRoom(const Bytes& row_key, Deadline deadline) {
  const auto outdated = [this] {
    return session_ == nullptr || runtime_.clock.Now() - session_->began() > kSessionAge.Get();
  };
  while (true) {
    if (outdated()) {
      const KeyPlace place{.row_key = row_key};
      ORRERY_RETURN_IF_ERROR(Retry(runtime_, sender_.NewBackoff(), deadline, [&]() -> NextTry {
        const Status told = outdated() ? sender_.regions().Find(place, deadline) : Status::Ok();
        return told.ok() || IsAccessDenied(told) ? told : NextTry::Later(DeadlinePassed(told));
      }));
      // The last one was forgotten, perhaps because the store that told its time is behind the region.
      const RequestSender::Route route = sender_.regions().known().Find(place);
      if (session_ == nullptr && sessions_ > 0 && route != nullptr) {
        sender_.regions()
            .Ask(route->router.Target(), {.begin = row_key, .end = row_key + '\0'}, deadline)
            .IgnoreError();
      }
    }
    const Instant now = runtime_.clock.Now();
    if (outdated()) {
      const WriteSession name{.opened_ms = sender_.regions().clock_ms(),
                              .random = random_.Split("session").Split(++sessions_).key()};
      session_ = std::make_shared<Session>(name, now, sender_.options().session_window);
    }
    if (session_->HasRoom()) return session_;
    ORRERY_PROBE(runtime_.probes, "client.session_window_full");
    if (!room_.WaitUntil(deadline)) {
      return Status(StatusCode::kTimeout, "too many writes await answers; nothing was sent");
    }
  }
}

Result<Bytes> KvClient::Read(KvMethod method, const Bytes& request, Deadline deadline) {
  // Programs written against 6e614ba ask for the members without naming a region.
  const bool lacks_region = method == KvMethod::kMembers && request.empty();
  Outcome outcome = sender_.SendToFirstRegion(
      method, lacks_region ? Encode(ChecksumRequest{.region = kFirstRegion}) : request, deadline);
  ORRERY_RETURN_IF_ERROR(ReadStatus(outcome.Verdict()));
  return std::move(outcome.payload);
}

Status KvClient::Change(KvMethod method, const Bytes& request, Deadline deadline) {
  return sender_.SendToFirstRegion(method, request, deadline).Verdict();
}

Status KvClient::ChangeAt(const Bytes& row_key, KvMethod method, FunctionRef<Bytes(const Region&)> request_for,
                          Deadline deadline) {
  const auto encode = [&](const RequestSender::Attempt& to) { return std::optional(request_for(to.region)); };
  return sender_.SendToPlace(KeyPlace{.row_key = row_key}, {.method = method, .encode = encode}, deadline).Verdict();
}

}  // namespace orrery
