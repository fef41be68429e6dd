#include "server/store/duplicate_search.h"

#include <utility>

#include "api/kv_api.h"
#include "api/pd/pd_api.h"
#include "client/caller.h"
#include "client/inspect.h"
#include "runtime/address_book.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kDuplicateStartTimeout = milliseconds(500);
constexpr Duration kDuplicateRound = seconds(2);
constexpr Duration kDuplicateRoundTimeout = seconds(1);
/// Rounds in a row that must go against a process. A move takes a moment to be registered, and Raft may be about to
/// end the other process for its outdated data.
constexpr int kRoundsAgainstAddress = 3;
/// Longer, so that a process which learns the cluster's choice exits before the other one gives up on learning it.
constexpr int kRoundsAgainstAge = 8;

/// The other members of the placement driver; if there are none, all other stores.
std::vector<StoreId> WitnessesOf(const StoreConfig& config, const AddressBook& listed) {
  std::vector<StoreId> witnesses = config.placement.members;
  std::erase(witnesses, config.store);
  if (!witnesses.empty()) return witnesses;
  for (const auto& [node, address] : listed.all()) {
    if (node != NodeIdOf(config.store)) witnesses.emplace_back(node.value());
  }
  return witnesses;
}

}  // namespace

DuplicateSearch::DuplicateSearch(const Parts& parts, const StoreConfig& config)
    : client_(parts.client),
      store_(config.store),
      address_(config.address),
      listen_address_(parts.listen_address),
      listed_address_(client_.addresses.Find(NodeIdOf(store_)).value_or("")),
      drivers_(config.placement.members),
      witnesses_(WitnessesOf(config, client_.addresses)),
      started_(client_.clock.Now()),
      transport_(RpcEnvironment::Of(client_)),
      rpc_(transport_) {
  ORRERY_ASSERT(IsClientNode(client_.network.self().node));
  // Only Identify dials this id, so that a connection to it is always one to an address worth asking.
  client_.addresses.Remove(NodeIdOf(store_));
}

Deadline DuplicateSearch::In(Duration span) const {
  return Deadline::After(client_.clock.Now(), span);
}

Status DuplicateSearch::CheckBeforeStart() {
  std::set<std::string> addresses = QueryWitnesses(kDuplicateStartTimeout).addresses;
  addresses.insert({address_, QueryPd(kDuplicateStartTimeout)});
  const std::optional<std::string> other = Identify(std::move(addresses), kDuplicateStartTimeout);
  if (!other) return Status::Ok();
  return Status(StatusCode::kAlreadyExists, "store " + ToString(store_) + " is running already, at " + *other);
}

Status DuplicateSearch::AwaitDuplicate() {
  int unused = 0;
  int younger = 0;
  while (true) {
    client_.scheduler.SleepFor(kDuplicateRound);
    const Sighting other = Search(kDuplicateRoundTimeout);
    unused = other.is_in_use ? unused + 1 : 0;
    younger = other.is_older ? younger + 1 : 0;
    if (unused < kRoundsAgainstAddress && younger < kRoundsAgainstAge) continue;
    return Status(StatusCode::kAlreadyExists,
                  "store " + ToString(store_) + " runs twice: this process ends because " +
                      (other.is_in_use ? "the cluster uses the one at " : "an older one runs at ") + other.address +
                      ". Do not start this directory again while that one is in use");
  }
}

DuplicateSearch::Sighting DuplicateSearch::Search(Duration timeout) {
  Whereabouts believed = QueryWitnesses(timeout);
  believed.addresses.erase(address_);
  const std::optional<std::string> other = Identify(std::move(believed.addresses), timeout);
  // Another name of this very process is no duplicate.
  if (!other || *other == address_) return {};
  std::string in_use = QueryPd(timeout);
  if (drivers_.empty() && believed.dialled_first.size() == 1) in_use = *believed.dialled_first.begin();

  // Asked last: the other one must still be there when this one exits.
  const Result<clusterpb::ProcessInfo> info = InspectProcesses(client_, rpc_, {store_}, In(timeout)).at(store_);
  // Release 0.1.0 never exits by itself.
  if (info.code() == StatusCode::kVersionMismatch) return {.address = *other, .is_older = true};
  if (!info.ok() || in_use == address_) return {};
  if (in_use == *other) return {.address = *other, .is_in_use = true};
  // A search is older than the uptime that its process reports, so at most one of the two finds the other older.
  const auto own_ms = static_cast<uint64_t>((client_.clock.Now() - started_) / milliseconds(1));
  return {.address = *other, .is_older = info->uptime_ms() > own_ms};
}

/// Needs no leader, which may be this very store. The listed address is always among the result.
DuplicateSearch::Whereabouts DuplicateSearch::QueryWitnesses(Duration timeout) {
  clusterpb::InspectRequest request;
  request.set_locate_store(store_.value());
  const auto infos = Caller(client_, rpc_)
                         .CallAll(witnesses_, {ClusterMethod::kInspect, request.SerializeAsString()}, In(timeout),
                                  ParseClusterMessage<clusterpb::ProcessInfo>);
  Whereabouts believed{.addresses = {listed_address_}, .dialled_first = {}};
  for (const auto& [witness, info] : infos) {
    if (!info.ok() || info->located().empty()) continue;
    believed.addresses.insert(info->located().begin(), info->located().end());
    believed.dialled_first.insert(info->located(0));
  }
  return believed;
}

/// The registered address, which the leader knows even if it runs release 0.1.0 or holds no data; empty if no member
/// says. Only a busy member is asked again: when the whole cluster starts, there is no leader to wait for.
std::string DuplicateSearch::QueryPd(Duration timeout) {
  for (const auto& [member, overview] :
       Caller(client_, rpc_).CallAll(drivers_, {PdMethod::kOverview}, In(timeout), DecodePd<PdOverview>)) {
    if (!overview.ok()) continue;
    for (const StoreOverview& store : overview->stores) {
      if (store.store == store_) return store.address;
    }
  }
  return "";
}

/// The address that a process with this id gives as its own, if one answers at any of `addresses`.
std::optional<std::string> DuplicateSearch::Identify(std::set<std::string> addresses, Duration timeout) {
  addresses.erase("");
  // Whoever listens there is this process, or keeps it from starting.
  addresses.erase(listen_address_);
  const NodeId node = NodeIdOf(store_);
  client_.addresses.Remove(node);
  if (addresses.empty()) return std::nullopt;
  for (const std::string& address : addresses) client_.addresses.AddFallback(node, address);
  const Result<Bytes> answer = Caller(client_, rpc_).CallOnce(node, {KvMethod::kIdentify}, In(timeout)).ToResult();
  if (!answer.ok()) return std::nullopt;
  const Result<IdentifyResponse> other = Decode<IdentifyResponse>(*answer);
  return other.ok() ? std::optional(other->address) : std::nullopt;
}

}  // namespace orrery
