#include "pd/service/keyspace_keeper.h"

#include <string>

#include "api/keys/keys.h"
#include "client/keyspace_client.h"
#include "client/txn/region_caller.h"
#include "pd/keyspaces.h"
#include "pd/service/pd_leader.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/log.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kKeeperRound = seconds(3);
/// A step waits long for its region, because a failed attempt begins again with the keyspace's first region.
constexpr TunableDuration kErasureStepTimeout("timeout.pd.keyspace_erasure", minutes(1), milliseconds(50));
constexpr Duration kErasureStalledAfter = seconds(10);
constexpr size_t kErasuresMax = 64;
constexpr int kNumberDrawsMax = 64;

}  // namespace

KeyspaceKeeper::KeyspaceKeeper(const Parts& parts)
    : parts_(parts), random_(parts.runtime.random.Split("keyspace numbers")) {}

void KeyspaceKeeper::Start() {
  loop_ = parts_.runtime.domain.Spawn("keyspace keeper", [this] {
    while (true) {
      FollowRecords();
      (void)between_rounds_.WaitUntil(Deadline::After(parts_.runtime.clock.Now(), kKeeperRound));
    }
  });
}

/// This process may hold no data, and then knows no region.
ClientOptions KeyspaceKeeper::OptionsFor(uint32_t id) const {
  ClientOptions options{.stores = {parts_.self}, .keyspace = {id}};
  if (const PdState* const state = parts_.leader.led_state()) {
    for (const auto& [store, record] : state->stores()) {
      if (store != parts_.self && record.state != StoreState::kTombstone) options.stores.push_back(store);
    }
  }
  return options;
}

Result<KeyspaceList> KeyspaceKeeper::Create(KeyspaceOverview wanted, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(wanted.id, ChooseNumber(wanted, deadline));
  return parts_.leader.CreateKeyspace(wanted, deadline);
}

Result<uint32_t> KeyspaceKeeper::ChooseNumber(const KeyspaceOverview& wanted, Deadline deadline) {
  uint32_t id = wanted.id < kKeyspaceMax ? wanted.id : 0;
  for (int draws = 0; draws < kNumberDrawsMax; ++draws) {
    const PdState* const state = parts_.leader.led_state();
    if (state == nullptr) return Status(StatusCode::kNotLeader, "this process does not lead the placement driver");
    if (!Has(state->version(), Feature::kOwnedKeyspaces)) return wanted.id;
    const StatusCode verdict = DecideKeyspace(*state, wanted.name, id).code();
    if (verdict != StatusCode::kOk && verdict != StatusCode::kBusy) return uint32_t{0};
    if (verdict == StatusCode::kOk) {
      ORRERY_ASSIGN_OR_RETURN(const bool holds_rows, NumberHoldsRows(id, deadline));
      if (!holds_rows) return id;
    }
    id = static_cast<uint32_t>(random_.Between(kDrawnKeyspaceMin, kDrawnKeyspaceMax));
  }
  return Status(StatusCode::kConflict, "no free number was found for the keyspace");
}

/// Clients may use a number that no keyspace has, for example one that they learned before a restore.
Result<bool> KeyspaceKeeper::NumberHoldsRows(uint32_t id, Deadline deadline) {
  RegionCaller regions(parts_.runtime, parts_.rpc, OptionsFor(id));
  for (const KeyMode mode : {KeyMode::kRaw, KeyMode::kTransactional}) {
    const Result<bool> holds_rows = HoldsRows(regions, RowsOfKeyspace(mode, Keyspace{id}), deadline);
    if (!holds_rows.ok()) {
      return Status(StatusCode::kUnavailable,
                    "cannot check that the new keyspace is empty: " + std::string(holds_rows.status().message()));
    }
    if (*holds_rows) return true;
  }
  return false;
}

Status KeyspaceKeeper::BeginDeletion(const KeyspaceOverview& keyspace) {
  ORRERY_RETURN_IF_ERROR(parts_.leader.BeginKeyspaceDeletion(keyspace));
  between_rounds_.NotifyAll();
  return Status::Ok();
}

Result<KeyspaceDeletions> KeyspaceKeeper::ListDeletions() const {
  ORRERY_ASSIGN_OR_RETURN(KeyspaceDeletions list, parts_.leader.ListKeyspaceDeletions());
  for (KeyspaceDeletion& deletion : list.deletions) {
    const auto erasure = erasures_.find(deletion.keyspace.id);
    if (erasure == erasures_.end()) continue;
    deletion.steps = erasure->second.steps;
    deletion.is_stalled = parts_.runtime.clock.Now() - erasure->second.advanced > kErasureStalledAfter ? 1 : 0;
  }
  return list;
}

void KeyspaceKeeper::FollowRecords() {
  const PdState* const state = parts_.leader.led_state();
  const auto unfinished = state == nullptr ? std::map<uint32_t, std::string>() : KeyspacesBeingDeleted(*state);
  std::erase_if(erasures_, [&](const auto& erasure) { return !unfinished.contains(erasure.first); });
  for (const auto& [id, name] : unfinished) {
    if (erasures_.size() == kErasuresMax && !erasures_.contains(id)) continue;
    const auto [place, is_new] = erasures_.try_emplace(id);
    Erasure& erasure = place->second;
    if (is_new) erasure.advanced = parts_.runtime.clock.Now();
    if (erasure.task.running()) continue;
    const auto finish = [this, &erasure, keyspace = KeyspaceOverview{.name = name, .id = id}] {
      const Status finished = Finish(keyspace, erasure);
      if (finished.ok()) return;
      ORRERY_PROBE(parts_.runtime.probes, "pd.keyspace.erasure_put_off");
      ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "pd", "the deletion of keyspace {} will be tried again: {}",
                 keyspace.name, finished.ToString());
    };
    erasure.task = parts_.runtime.domain.Spawn(FiberName("keyspace erasure", id), finish);
  }
}

/// A deposed leader may go on for a while. That is harmless, because a recorded deletion is never taken back.
Status KeyspaceKeeper::Finish(const KeyspaceOverview& keyspace, Erasure& erasure) {
  uint64_t steps = 0;
  const auto next_deadline = [&] {
    const Instant now = parts_.runtime.clock.Now();
    if (++steps > erasure.steps) {
      erasure.steps = steps;
      erasure.advanced = now;
    }
    return Deadline::After(now, kErasureStepTimeout.Get());
  };
  ORRERY_RETURN_IF_ERROR(EraseKeyspace(parts_.runtime, parts_.rpc, OptionsFor(keyspace.id), next_deadline));
  ORRERY_RETURN_IF_ERROR(parts_.leader.DeleteKeyspace(keyspace, next_deadline()).status());
  ORRERY_PROBE(parts_.runtime.probes, "pd.keyspace.deletion_finished");
  ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "pd", "keyspace {} (number {}) is deleted", keyspace.name,
             keyspace.id);
  return Status::Ok();
}

}  // namespace orrery
