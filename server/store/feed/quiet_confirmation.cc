#include "server/store/feed/quiet_confirmation.h"

#include "client/caller.h"
#include "raft/region/store/store.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/network.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr TunableDuration kTermsTimeout("timeout.server.feed.terms", milliseconds(200), milliseconds(1));
constexpr TunableDuration kSilentStorePause("timeout.server.feed.silent_store", seconds(3), milliseconds(10));

struct TermsQuestion {
  feedpb::ConfirmTermsRequest request;
  std::vector<size_t> regions;  ///< For each claim, its index among those to confirm.
  PendingCall call;
};

}  // namespace

std::vector<std::vector<StoreId>> QuietConfirmation::Confirm(const std::vector<RegionId>& regions, Deadline deadline) {
  std::map<StoreId, TermsQuestion> questions;
  std::vector<std::vector<StoreId>> witnesses(regions.size(), {store_.parts().self.store});
  std::vector<size_t> needed(regions.size());
  for (size_t i = 0; i < regions.size(); ++i) {
    const Peer& peer = *store_.Find(regions[i]);
    const raft::ConfState& conf = peer.conf();
    needed[i] = conf.IsJoint() ? conf.voter_count() : conf.voter_count() / 2 + 1;
    if (!conf.IsVoter(peer.id())) ++needed[i];  // It is about to resign, and does not count.
    for (const RegionMember& member : peer.region().members) {
      if (member.peer == peer.id() || !conf.IsVoter(member.peer)) continue;
      TermsQuestion& question = questions[member.life.store];
      question.regions.push_back(i);
      feedpb::ConfirmTermsRequest::Claim& claim = *question.request.add_claims();
      claim.set_region(regions[i].value());
      claim.set_peer(member.peer.value());
      claim.set_term(peer.term().value());
      claim.set_version(peer.region().epoch.version);
      claim.set_conf_version(peer.region().epoch.conf_version);
    }
  }
  const Instant now = runtime_.clock.Now();
  std::erase_if(skipped_until_, [now](const auto& store) { return store.second <= now; });
  std::erase_if(questions, [this](const auto& question) { return skipped_until_.contains(question.first); });
  for (auto& [store, question] : questions) {
    question.call = Caller(runtime_, rpc_)
                        .Start(store, {StoreMethod::kConfirmTerms, question.request.SerializeAsString()},
                               deadline.Earlier(Deadline::After(now, kTermsTimeout.Get())));
  }
  for (auto& [store, question] : questions) {
    const RpcReply reply = question.call.Get();
    feedpb::ConfirmTermsResponse response;
    if (!reply.status.ok() || !response.ParseFromString(reply.payload) ||
        response.confirmed_size() != question.request.claims_size()) {
      skipped_until_[store] = now + kSilentStorePause.Get();
      continue;
    }
    auto region = question.regions.begin();
    for (const bool is_confirmed : response.confirmed()) {
      if (is_confirmed) witnesses[*region].push_back(store);
      ++region;
    }
  }
  for (size_t i = 0; i < witnesses.size(); ++i) {
    if (witnesses[i].size() < needed[i]) witnesses[i].clear();
  }
  return witnesses;
}

void QuietConfirmation::Answer(const CallContext& /*call*/, const feedpb::ConfirmTermsRequest& request,
                               Reply<feedpb::ConfirmTermsResponse> reply) {
  feedpb::ConfirmTermsResponse response;
  for (const feedpb::ConfirmTermsRequest::Claim& claim : request.claims()) {
    const Peer* const peer = store_.Find(RegionId(claim.region()));
    const RegionEpoch epoch{.version = claim.version(), .conf_version = claim.conf_version()};
    response.add_confirmed(peer != nullptr && peer->id() == PeerId(claim.peer()) && !peer->installing() &&
                           peer->term() == Term(claim.term()) && peer->region().epoch == epoch);
  }
  reply(std::move(response));
}

}  // namespace orrery
