#include "client/pd_client.h"

#include <algorithm>
#include <iterator>

#include "runtime/address_book.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/network.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kBackoffMin = milliseconds(10);
constexpr Duration kBackoffMax = milliseconds(500);
constexpr Duration kEagerBackoffMax = milliseconds(50);

Duration TunePdAttempt(Duration usual) {
  const TunableDuration timeout("timeout.client.pd_attempt", usual, milliseconds(10));
  return timeout.Get();
}

/// A process of an earlier release says this whether or not it leads, or even is a member.
bool LacksMethod(const Status& refusal) {
  return refusal.code() == StatusCode::kVersionMismatch && refusal.message().starts_with("no rpc method");
}

/// Callers take a missing method for a cluster that cannot have the feature, so it counts only from a process that was
/// the leader just before. Every release answers a request for a timestamp, and only when it leads. Suspends.
Result<Bytes> CallLeader(Caller& caller, Router& members, const CallRequest& request, Deadline deadline) {
  StoreId leader;
  while (true) {
    Result<Bytes> answer = caller.Call(members, request, deadline);
    if (!LacksMethod(answer.status()) || members.Target() == leader) return answer;
    const Result<Bytes> time =
        caller.Call(members, {PdMethod::kTimestamps, EncodePd(TakeRequest{.count = 1})}, deadline);
    if (time.code() == StatusCode::kTimeout) return time.status();
    leader = members.Target();
  }
}

}  // namespace

PdClient::PdClient(Runtime& runtime, RpcClient& rpc, std::vector<StoreId> members)
    : runtime_(runtime),
      caller_(runtime, rpc, {.backoff_min = kBackoffMin, .backoff_max = kBackoffMax}),
      router_(SilentStoresLast(rpc, std::move(members)), runtime.addresses) {}

Result<Bytes> PdClient::Ask(CallRequest request, Deadline deadline) {
  request.tune_timeout = TunePdAttempt;
  Result<Bytes> answer = CallLeader(caller_, router_, request, deadline);
  if (answer.ok()) answered_at_ = runtime_.clock.Now();
  const bool is_open = answer.code() == StatusCode::kTimeout || answer.code() == StatusCode::kUnknownOutcome;
  if (!is_open || !deadline.PassedAt(runtime_.clock.Now())) return answer;
  return answer.status().Wrap("the placement driver did not answer in time");
}

void PdClient::set_eager(bool eager) {
  caller_.set_backoff_max(eager ? kEagerBackoffMax : kBackoffMax);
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
