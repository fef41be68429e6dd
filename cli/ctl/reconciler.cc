#include "cli/ctl/reconciler.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <set>
#include <utility>

#include "api/access/access_denied.h"
#include "api/kv_api.h"
#include "api/pd/labels.h"
#include "cli/common/output.h"
#include "client/caller.h"
#include "runtime/address_book.h"
#include "runtime/base/escape.h"
#include "runtime/base/parse_digits.h"
#include "runtime/clock.h"
#include "runtime/fiber/retry.h"
#include "runtime/fiber/task_group.h"
#include "runtime/runtime.h"
#include "server/join/founding.h"
#include "server/shards.h"

namespace orrery::cli {
namespace {

constexpr Duration kLookAgainAfter = seconds(1);
constexpr Duration kRequestPatience = seconds(5);
/// A start and an election are over by then.
constexpr Duration kStaysDownAfter = seconds(30);
/// The number of names that are looked up after the wanted ones. Processes that wait for a machine have no name.
constexpr uint32_t kNextNames = 8;
constexpr uint32_t kFounders = 3;

void Say(const std::string& line) {
  Print("{}\n", EscapeLine(line));
  std::fflush(stdout);
}

std::set<uint32_t> FirstAndNextNumbers(const WantedStores& wanted) {
  std::set<uint32_t> numbers;
  for (uint32_t number = 0; number < std::min(wanted.count, kFounders); ++number) numbers.insert(number);
  for (uint32_t next = 0; next < kNextNames; ++next) numbers.insert(wanted.count + next);
  return numbers;
}

/// Fills in what the name server says about these numbers. Returns whether it has denied all. Suspends.
bool LookUp(Runtime& runtime, joining::Dialer& dialer, const WantedStores& wanted, const std::set<uint32_t>& numbers,
            Observation& seen) {
  const Deadline deadline = Deadline::After(runtime.clock.Now(), kRequestPatience);
  size_t denied = 0;
  TaskGroup lookups(runtime.domain, "lookups", numbers.size());
  for (const uint32_t number : numbers) {
    lookups.Spawn({"name", number}, [&, number] {
      const StatusCode code = dialer.Resolve(wanted.AddressOf(number), deadline).code();
      denied += code == StatusCode::kNotFound ? 1 : 0;
      if (number < wanted.count) seen.knows_names |= code == StatusCode::kOk;
      if (number >= wanted.count && code != StatusCode::kNotFound) seen.surplus.push_back(number);
    });
  }
  lookups.JoinAll();
  std::ranges::sort(seen.surplus);
  return denied == numbers.size();
}

/// Counts the surplus stores and their replicas. The number falls as long as there is progress.
uint64_t CountSurplus(const WantedStores& wanted, const Observation& seen) {
  uint64_t surplus = 0;
  for (const NumberedStore& store : seen.stores) surplus += store.IsWanted(wanted) ? 0 : 1 + store.replicas;
  return surplus;
}

/// Returns a value other than `value` that a running store has for a setting, if there is one.
std::optional<std::string> OtherValue(const ClusterFindings& findings, const std::string& name,
                                      const std::string& value) {
  for (const StoreFindings& store : findings.stores) {
    const SettingMap own = store.process ? SettingMapOf(store.process->own_settings()) : SettingMap();
    if (own.contains(name) && own.at(name).text != value) return own.at(name).text;
  }
  return std::nullopt;
}

/// Waiting does not mend these.
bool IsFinal(const Status& status) {
  return status.code() == StatusCode::kInvalidArgument || status.code() == StatusCode::kWrongTarget ||
         IsAccessDenied(status);
}

}  // namespace

bool AreAllNamesDenied(Runtime& runtime, joining::Dialer& dialer, const WantedStores& wanted) {
  Observation unused;
  return LookUp(runtime, dialer, wanted, FirstAndNextNumbers(wanted), unused);
}

Status Reconciler::Run() {
  Deadline until = Deadline::After(runtime_.clock.Now(), goal_.patience);
  Instant not_down_at = runtime_.clock.Now();
  uint64_t least_surplus = UINT64_MAX;
  std::string said;
  // Progress extends the time, so the attempt keeps the deadline itself.
  return Retry(runtime_, Backoff::Every(kLookAgainAfter), Deadline::Never(), [&]() -> NextTry {
    ORRERY_ASSIGN_OR_RETURN(const Observation seen, Observe());
    const Instant now = runtime_.clock.Now();
    if (seen.state != ClusterState::kDown) not_down_at = now;
    const ReconcilePlan plan = PlanReconciling(goal_.step, goal_.stores, seen, now - not_down_at > kStaysDownAfter);
    ORRERY_RETURN_IF_ERROR(plan.refusal);
    Status done = CheckFits(seen);
    if (done.ok()) done = CarryOut(plan);
    if (IsFinal(done) || (plan.founds && done.code() == StatusCode::kConflict)) return done;
    const std::string note = done.ok() ? plan.note : std::string(done.message());
    if (std::exchange(said, note) != note && !note.empty()) Say(note);
    if (done.ok() && plan.is_done) return Status::Ok();
    const uint64_t surplus = CountSurplus(goal_.stores, seen);
    if (seen.state == ClusterState::kServing && surplus < least_surplus) {
      least_surplus = surplus;
      until = Deadline::After(now, goal_.patience);
    }
    const Status late(StatusCode::kTimeout, note);
    return until.PassedAt(runtime_.clock.Now()) ? late : NextTry::Later(late);
  });
}

Result<Observation> Reconciler::Observe() {
  const WantedStores& wanted = goal_.stores;
  Observation seen;
  std::vector<std::string> addresses = WantedAddresses();
  std::set<uint32_t> numbers = FirstAndNextNumbers(wanted);
  for (auto next = numbers.lower_bound(wanted.count); next != numbers.end(); ++next) {
    addresses.push_back(wanted.AddressOf(*next));
  }
  joining::Greetings greetings = joining::GreetAll(runtime_, dialer_, addresses, Soon(), joining::kGreetingGrace);
  ORRERY_ASSIGN_OR_RETURN(const ClusterId cluster, joining::CommonCluster(greetings));
  if (cluster.valid()) {
    ORRERY_RETURN_IF_ERROR(AskStores(cluster, joining::StoresAmong(greetings, cluster), seen));
  } else {
    std::erase_if(greetings, [&](const auto& one) { return wanted.NumberOf(one.address).value_or(0) >= wanted.count; });
    seen.silence = joining::DescribeAbsentees(greetings);
    if (std::ranges::all_of(greetings, [](const auto& one) { return one.greeting.ok(); })) {
      seen.state = ClusterState::kNeverFounded;
    }
  }
  for (const NumberedStore& store : seen.stores) {
    if (store.number >= wanted.count) numbers.insert(store.number);
  }
  LookUp(runtime_, dialer_, wanted, numbers, seen);
  return seen;
}

Status Reconciler::AskStores(ClusterId cluster, const std::vector<StoreAddress>& answering, Observation& seen) {
  ORRERY_ASSIGN_OR_RETURN(const joining::ClusterLine line, dialer_.LineTo(cluster));
  std::vector<StoreId> asked;
  for (const auto& [store, address] : answering) {
    line.runtime.addresses.AddFallback(NodeIdOf(store), address);
    asked.push_back(store);
  }
  line_.emplace(line);
  pd_.emplace(line.runtime, line.rpc, asked);
  const auto add = [&](StoreId id, const std::string& address, StoreCondition condition, uint32_t replicas) {
    if (condition == StoreCondition::kTombstone) return;
    line.runtime.addresses.AddFallback(NodeIdOf(id), address);
    const std::optional<uint32_t> number = goal_.stores.NumberOf(address);
    if (number) seen.stores.push_back({*number, id, condition, replicas});
    seen.other_stores += number ? 0 : 1;
  };
  const auto members = pd_->Ask(KvMethod::kMembers, Encode(ChecksumRequest{.region = kPdRegion}), Soon());
  const Result<PdOverview> overview = members.ok() ? pd_->Overview(Soon()) : members.status();
  if (IsAccessDenied(overview.status())) return overview.status();
  seen.state = overview.ok() ? ClusterState::kServing : ClusterState::kDown;
  if (overview.ok()) {
    for (const StoreOverview& one : overview->stores) add(one.store, one.address, one.condition(), one.replicas);
    ORRERY_RETURN_IF_ERROR(AddShards(*overview, seen));
    ORRERY_ASSIGN_OR_RETURN(const MembersResponse driver, Decode<MembersResponse>(*members));
    for (NumberedStore& store : seen.stores)
      store.holds_driver = std::ranges::count(driver.members, store.id, &Member::store) > 0;
    return Status::Ok();
  }
  const RpcReply local = Caller(line.runtime, line.rpc)
                             .CallPastBusy(asked.front(), {KvMethod::kRegions, Encode(RegionsRequest())}, Soon());
  const RegionsResponse known = Decode<RegionsResponse>(local.payload).value_or(RegionsResponse());
  for (const StoreAddress& one : known.stores) add(one.store, one.address, StoreCondition::kUnknown, 0);
  return Status::Ok();
}

/// Adds the stores that have the address and the label of a further shard, and counts them no longer as others.
Status Reconciler::AddShards(const PdOverview& overview, Observation& seen) {
  const WantedStores& wanted = goal_.stores;
  std::optional<ClusterFindings> findings;
  for (const StoreOverview& store : overview.stores) {
    if (store.condition() == StoreCondition::kTombstone || wanted.NumberOf(store.address)) continue;
    const Result<Bytes> answer = pd_->Ask(PdAdminMethod::kShowStore, EncodePd(store.store.value()), Soon());
    Result<StoreDetail> detail = answer.ok() ? DecodePd<StoreDetail>(*answer) : answer.status();
    // A plan must not rest on a part of the list.
    if (!detail.ok()) seen.state = ClusterState::kDown;
    if (!detail.ok()) return IsAccessDenied(detail.status()) ? detail.status() : Status::Ok();
    const uint32_t shard = ParseDigits<uint32_t>(detail->labels[kShardLabel]).value_or(0);
    const std::string first =
        store.address.substr(0, store.address.rfind(':')) + wanted.pattern.substr(wanted.pattern.rfind(':'));
    const std::optional<uint32_t> number = wanted.NumberOf(first);
    if (!number || shard == 0 || ShardNumberOf(store.address, first) != shard) continue;
    NumberedStore found{*number, store.store, store.condition(), store.replicas};
    found.shard = shard;
    if (goal_.step == ReconcileStep::kAfter && !found.IsWanted(wanted)) {
      if (!findings) findings = Survey();
      found.is_switched_off = std::ranges::any_of(findings->stores, [&](const StoreFindings& other) {
        return other.overview.address == first && other.activity() != nullptr && other.activity()->shards() <= shard;
      });
    }
    seen.stores.push_back(found);
    --seen.other_stores;
  }
  return Status::Ok();
}

/// Refuses a change that the serving cluster cannot follow, before any process is changed.
Status Reconciler::CheckFits(const Observation& seen) {
  if (goal_.step != ReconcileStep::kBefore || seen.state != ClusterState::kServing) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(ClusterSettings settings, ReadSettings(*pd_, Soon()));
  const ClusterFindings findings = Survey();
  for (const auto& [name, value] : goal_.timing) {
    const std::optional<std::string> other = OtherValue(findings, name, value);
    if (!other) continue;
    return {StatusCode::kInvalidArgument,
            fmt::format("{} is {} at the running stores, and lease reads need it to be equal", name, *other)};
  }
  const auto is_surplus = [this](const NumberedStore& store) { return store.number >= goal_.stores.count; };
  if (std::ranges::none_of(seen.stores, is_surplus)) return Status::Ok();
  for (const auto& [name, value] : goal_.settings) settings[name] = value;
  const size_t remaining = goal_.stores.count + seen.other_stores;
  for (const char* const name : {"replicas", "pd_members"}) {
    if (ParseDigits<uint32_t>(settings[name]).value_or(0) <= remaining) continue;
    return {StatusCode::kInvalidArgument,
            fmt::format("placement.{} is {}, but only {} stores would remain: lower it too", name, settings[name],
                        remaining)};
  }
  return Status::Ok();
}

Status Reconciler::CarryOut(const ReconcilePlan& plan) {
  if (plan.founds) ORRERY_RETURN_IF_ERROR(Found());
  const auto change = [this](PdMethod method, const std::vector<StoreId>& stores, std::string_view done) {
    for (const StoreId store : stores) {
      ORRERY_RETURN_IF_ERROR(pd_->ChangeStore(method, store, Soon()).Wrap("store " + ToString(store)));
      Say(fmt::format("store {} {}", store.value(), done));
    }
    return Status::Ok();
  };
  ORRERY_RETURN_IF_ERROR(change(PdMethod::kKeepStore, plan.keep, "stays, so its drain is cancelled"));
  // Settings that cannot be changed yet must not hold up the stores.
  Status set = plan.sets_settings ? SetSettings() : Status::Ok();
  ORRERY_RETURN_IF_ERROR(change(PdMethod::kDrainStore, plan.drain, "is being drained"));
  ORRERY_RETURN_IF_ERROR(change(PdMethod::kRemoveStore, plan.remove, "is removed"));
  return set;
}

Status Reconciler::Found() {
  const std::vector<std::string> addresses = WantedAddresses();
  ORRERY_ASSIGN_OR_RETURN(const joining::FoundedCluster founded,
                          joining::FoundCluster(runtime_, dialer_, addresses, true, Soon()));
  if (!founded.existed) Say(fmt::format("cluster {} is founded", founded.cluster.value()));
  if (founded.not_finalized.code() != StatusCode::kVersionMismatch) ORRERY_RETURN_IF_ERROR(founded.not_finalized);
  return joining::AwaitEndpoints(runtime_, dialer_, founded.cluster, addresses, Soon());
}

/// Below cluster version 5 most settings are each store's own, so it is enough that all stores have the wanted values.
Status Reconciler::SetSettings() {
  if (goal_.settings.empty()) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const ClusterSettings present, ReadSettings(*pd_, Soon()));
  const ClusterFindings findings = Survey();
  ClusterSettings changes;
  for (const auto& [name, value] : goal_.settings) {
    const auto decided = present.find(name);
    const bool differs =
        decided == present.end() ? OtherValue(findings, name, value).has_value() : decided->second != value;
    if (differs) changes[name] = value;
  }
  if (changes.empty()) return Status::Ok();
  ORRERY_RETURN_IF_ERROR(ChangeSettings(*pd_, changes, Soon()).status());
  for (const auto& [name, value] : changes) Say(fmt::format("{} is set to {}", name, value));
  return Status::Ok();
}

ClusterFindings Reconciler::Survey() {
  ClusterSurvey survey({.runtime = line_->runtime, .store = nullptr, .rpc = line_->rpc, .pd = &*pd_});
  survey.Run();
  return survey.findings();
}

std::vector<std::string> Reconciler::WantedAddresses() const {
  std::vector<std::string> addresses(goal_.stores.count);
  for (uint32_t number = 0; number < addresses.size(); ++number) addresses[number] = goal_.stores.AddressOf(number);
  return addresses;
}

Deadline Reconciler::Soon() const {
  return Deadline::After(runtime_.clock.Now(), kRequestPatience);
}

}  // namespace orrery::cli
