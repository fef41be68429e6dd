#include "client/pd_client.h"

#include <algorithm>
#include <iterator>

#include "api/access_denied.h"
#include "client/backoff.h"
#include "client/options.h"
#include "runtime/address_book.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/network.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kBackoffMin = milliseconds(10);
constexpr Duration kBackoffMax = milliseconds(500);
constexpr Duration kEagerBackoffMax = milliseconds(50);

/// Whether the effect of a request can be the reason why its repetition is refused.
bool MayContradictItself(RpcMethod method) {
  return method == RpcMethod(PdAdminMethod::kCreateKeyspace) || method == RpcMethod(PdAdminMethod::kCancel) ||
         method == RpcMethod(PdMethod::kChangeRegion);
}

}  // namespace

PdClient::PdClient(Runtime& runtime, RpcClient& rpc, std::vector<StoreId> members)
    : runtime_(runtime), rpc_(rpc), router_(std::move(members), runtime.addresses) {}

Result<Bytes> PdClient::Ask(RpcMethod method, const Bytes& request, Deadline deadline) {
  Backoff backoff(kBackoffMin, eager_ ? kEagerBackoffMax : kBackoffMax,
                  runtime_.random.Split("pd backoff").Split(++asked_));
  bool maybe_done = false;
  size_t timeouts = 0;
  while (true) {
    const StoreId target = router_.Target();
    const TunableDuration patience("timeout.client.pd_attempt",
                                   ClientOptions().AttemptTimeout(timeouts, request.size()), milliseconds(10));
    const Deadline attempt = Deadline::After(runtime_.clock.Now(), patience.Get());
    RpcReply reply = rpc_.CallForReply(Endpoint{NodeIdOf(target)}, method, request, deadline.Earlier(attempt));
    if (attempt.PassedAt(runtime_.clock.Now())) ++timeouts;
    const StatusCode code = reply.status.code();
    if (code == StatusCode::kOk) {
      router_.Confirm(target);
      return std::move(reply.payload);
    }
    maybe_done |= code == StatusCode::kUnknownOutcome;
    // An earlier attempt may have been allowed, had room, or reached a member of a newer release.
    const bool is_refusal =
        IsAccessDenied(reply.status) || code == StatusCode::kVersionMismatch || code == StatusCode::kNoSpace;
    if (maybe_done && is_refusal) return Status(StatusCode::kUnknownOutcome, reply.status.ToString());
    if (!IsRetryable(code) && code != StatusCode::kUnknownOutcome) {
      if (!maybe_done || !MayContradictItself(method)) return reply.status;
      return Status(StatusCode::kUnknownOutcome,
                    "an attempt whose answer was lost may have succeeded; the next one got " + reply.status.ToString());
    }
    if (code != StatusCode::kBusy && !reply.answered) {
      router_.Miss(target);
    } else if (code != StatusCode::kBusy) {
      const Result<ErrorDetail> hint = Decode<ErrorDetail>(reply.payload);
      router_.Reject(target, hint.ok() ? std::optional(*hint) : std::nullopt);
    }
    if (deadline.PassedAt(runtime_.clock.Now())) {
      return Status(maybe_done ? StatusCode::kUnknownOutcome : StatusCode::kTimeout,
                    "the placement driver did not answer in time; last answer " + reply.status.ToString());
    }
    runtime_.scheduler.SleepUntil(deadline.Earlier(Deadline::After(runtime_.clock.Now(), backoff.Next())).at());
  }
}

void PdClient::Learn(const std::vector<StoreId>& members) {
  std::vector<Member> known;
  for (const StoreId store : members) known.push_back(Member{.store = store});
  router_.Learn(known);
}

Status PdClient::Register(const Registration& store, Deadline deadline) {
  return Ask(PdMethod::kRegister, EncodePd(store), deadline).status();
}

Result<StoreOrders> PdClient::Report(const StoreReport& report, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes answer, Ask(PdMethod::kStoreHeartbeat, EncodePd(report), deadline));
  return DecodePd<StoreOrders>(answer);
}

Result<std::optional<Instruction>> PdClient::Report(const RegionReport& report, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes answer, Ask(PdMethod::kRegionHeartbeat, EncodePd(report), deadline));
  return DecodePd<std::optional<Instruction>>(answer);
}

/// One request for timestamps, and who gets them. Whoever makes it may be killed meanwhile, or have less time than
/// others: who was not served then is by the next request, which one of those who wait makes.
class PdClient::Fetch {
 public:
  explicit Fetch(PdClient& pd) : pd_(pd) {
    ORRERY_ASSERT(!pd.fetching_);
    pd.fetching_ = true;
    served_.swap(pd.waiting_);
  }
  ~Fetch() {
    const auto left = std::partition(served_.begin(), served_.end(), [](const auto& each) { return each.fulfilled(); });
    pd_.waiting_.insert(pd_.waiting_.begin(), std::make_move_iterator(left), std::make_move_iterator(served_.end()));
    pd_.fetching_ = false;
    pd_.fetched_.NotifyAll();
  }
  Fetch(const Fetch&) = delete;
  Fetch& operator=(const Fetch&) = delete;

  uint32_t count() const { return static_cast<uint32_t>(served_.size()); }
  void Serve(const Result<uint64_t>& last) {
    for (size_t i = 0; i < served_.size(); ++i) {
      served_[i].Set(last.ok() ? Result<Timestamp>(Timestamp(*last - (served_.size() - 1 - i)))
                               : Result<Timestamp>(last.status()));
    }
  }

 private:
  PdClient& pd_;
  std::vector<Promise<Timestamp>> served_;
};

Result<Timestamp> PdClient::GetTimestamp(Deadline deadline) {
  Promise<Timestamp> promise;
  Future<Timestamp> future = promise.GetFuture();
  waiting_.push_back(std::move(promise));
  // Whoever finds nobody fetching does it for all who wait. Those who come meanwhile are served by the next request.
  while (!future.ready()) {
    if (fetching_) {
      if (fetched_.AwaitUntil(deadline, [&] { return future.ready() || !fetching_; })) continue;
      return Status(StatusCode::kTimeout, "no timestamp came before the deadline");
    }
    Fetch fetch(*this);
    const Result<Bytes> answer = Ask(PdMethod::kTimestamps, EncodePd(TakeRequest{.count = fetch.count()}), deadline);
    if (!answer.ok() && deadline.PassedAt(runtime_.clock.Now())) return answer.status();
    fetch.Serve(answer.ok() ? DecodePd<uint64_t>(*answer) : Result<uint64_t>(answer.status()));
  }
  return future.Get(deadline);
}

Result<uint64_t> PdClient::GetIds(uint32_t count, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes answer, Ask(PdMethod::kIds, EncodePd(TakeRequest{.count = count}), deadline));
  return DecodePd<uint64_t>(answer);
}

Result<PdOverview> PdClient::Overview(Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes answer, Ask(PdMethod::kOverview, Bytes(), deadline));
  ORRERY_ASSIGN_OR_RETURN(PdOverview overview, DecodePd<PdOverview>(answer));
  // Stores that have joined since the caller's configuration was written can be asked, too.
  for (const StoreOverview& store : overview.stores) {
    if (!store.address.empty()) runtime_.addresses.AddFallback(NodeIdOf(store.store), store.address);
  }
  return overview;
}

Status PdClient::ChangeStore(PdMethod method, StoreId store, Deadline deadline) {
  return Ask(method, EncodePd(store.value()), deadline).status();
}

Status PdClient::ChangeRegion(const RegionWish& wish, Deadline deadline) {
  return Ask(PdMethod::kChangeRegion, EncodePd(wish), deadline).status();
}

}  // namespace orrery
