#include "server/store/pd_member_keeper.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "api/pd/shared_settings.h"
#include "pd/service/pd_leader.h"
#include "pd/state/pd_machine.h"
#include "raft/region/store/store.h"
#include "runtime/base/parse_digits.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "server/store/leader_handover.h"
#include "server/store/version_gate.h"
#include "server/store_config.h"

namespace orrery {
namespace {

/// Well below LeaderHandover's pause: a leader that was handed a change must finish it before it hands back.
constexpr Duration kPdMembersInterval = milliseconds(500);
/// Then it plans anew. A learner keeps catching up meanwhile.
constexpr Duration kPdMemberChangeTimeout = seconds(3);
/// A new leader takes every store for alive and healthy, until it has reported or been silent for 5 s.
constexpr Duration kPdNewcomerDelay = seconds(7);
/// An operator's change promotes a learner within a tick of its catching up.
constexpr Duration kPdLearnerGrace = seconds(10);

std::vector<PdMember> PdMembersOf(const Peer& leader) {
  std::vector<PdMember> members;
  for (const RegionMember& member : leader.region().members) {
    const auto answers = [&](const raft::Progress& each) { return each.peer == member.peer && leader.IsInTouch(each); };
    const bool leads = member.peer == leader.id();
    const bool follows = IsCaughtUp(leader, member.peer) && std::ranges::any_of(leader.raft().progress(), answers);
    members.push_back({.life = member.life, .learner = member.learner, .caught_up = leads || follows, .leads = leads});
  }
  return members;
}

/// PD's own state comes first, because the process's copy of the cluster's value may be seconds old.
uint32_t WantedMembers(const PdState& state, const PlacementConfig& placement) {
  const SettingValue* const decided = FindValue(state.settings(), "pd_members");
  if (decided == nullptr ? placement.derives_pd_members : decided->text == kAutoMembers) {
    return PdMembersFor(state.cluster().replicas);
  }
  return decided == nullptr ? placement.pd_members : ParseDigits<uint32_t>(decided->text).value_or(0);
}

std::string DescribeMemberChange(const PdMemberChange& change) {
  if (!change.coming) return "removes the member on store " + ToString(change.leaving);
  const std::string coming = "store " + ToString(change.coming->store);
  if (!change.leaving.valid()) return "adds a member on " + coming;
  return "moves a member from store " + ToString(change.leaving) + " to " + coming;
}

}  // namespace

PdMemberKeeper::PdMemberKeeper(const Parts& parts) : parts_(parts), unchanged_from_(parts.runtime.clock.Now()) {
  loop_ = parts_.runtime.domain.Spawn("placement driver's members", [this] {
    while (true) {
      parts_.runtime.scheduler.SleepFor(kPdMembersInterval);
      Poll();
    }
  });
}

/// Suspends.
void PdMemberKeeper::Poll() {
  Runtime& runtime = parts_.runtime;
  const Instant now = runtime.clock.Now();
  const Coordinator* const coordinator = parts_.leader.coordinator();
  const Peer* const peer = parts_.store.Find(kPdRegion);
  if (coordinator == nullptr || peer == nullptr || !peer->is_leader() || peer->conf().IsJoint()) {
    unchanged_from_ = now;
    return;
  }
  if (std::exchange(members_since_, peer->conf_since()) != peer->conf_since()) unchanged_from_ = now;
  const uint32_t wanted = WantedMembers(peer->machine_as<PdMachine>().state(), parts_.placement);
  if (wanted == 0) return;
  const std::optional<PdMemberChange> change = PlanPdMembers(coordinator->view(), PdMembersOf(*peer), wanted);
  if (!change || (change->is_cleanup && now < unchanged_from_ + kPdLearnerGrace)) return;
  const bool adds_learner = change->coming && peer->region().MemberOn(change->coming->store) == nullptr;
  if (adds_learner && now < unchanged_from_ + kPdNewcomerDelay) return;

  MembershipWish wish{.add = {}, .remove = {}, .as_of = peer->applied()};
  if (change->coming) {
    const StoreRecord& newcomer = coordinator->view().stores().at(change->coming->store).record;
    wish.add.push_back(PeerAddress{.life = newcomer.life, .address = newcomer.address});
  }
  if (change->leaving.valid()) wish.remove.push_back(change->leaving);
  if (std::exchange(logged_, change) != change) {
    ORRERY_LOG(runtime.log, LogLevel::kInfo, "pd", "the placement driver {}, because {}", DescribeMemberChange(*change),
               change->reason);
  }
  if (!parts_.gate.ChangeMembers(kPdRegion, wish, Deadline::After(now, kPdMemberChangeTimeout)).ok()) {
    ORRERY_PROBE(runtime.probes, "pd.members.change_interrupted");  // The next look, or the next leader, goes on.
    return;
  }
  logged_.reset();
  if (change->is_cleanup) {
    ORRERY_PROBE(runtime.probes, "pd.members.learner_removed");
  } else {
    ORRERY_PROBE(runtime.probes, "pd.members.changed");
  }
}

}  // namespace orrery
