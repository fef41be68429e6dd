#include "faults/invariants/read_law.h"

#include <doctest/doctest.h>

#include "faults/invariants/oracles.h"
#include "raft/core/raft.h"
#include "raft/region/store/envelope.h"

namespace orrery::faults {
namespace {

constexpr RegionId kRegion{1};

/// The store's replica has applied one more entry. Who leads is elected by itself, in a term of its own.
void Apply(ClusterOracle& oracle, uint64_t store, raft::Role role, uint64_t index) {
  raft::RaftView view;
  view.id = view.vote = PeerId(store);
  view.term = Term(store);
  view.role = role;
  const PeerAddress address{.life = {StoreId(store), Incarnation(1)}, .address = ""};
  const raft::ConfState alone{
      .members = {raft::Member{PeerId(store), raft::MemberRole::kVoter, raft::Payload(EncodePeerAddress(address))}}};
  StoreObserver* const observer = oracle.ObserverOf(StoreId(store));
  observer->OnView(kRegion, view, alone);
  observer->OnApplied(kRegion, PeerId(store), LogIndex(index), Term(1), index);
}

TEST_CASE("ReadLaw: an answer shows what was acknowledged before the read came, and may show more") {
  ReadLaw law;
  CHECK(law.Arrival(StoreId(2), kRegion).acknowledged == LogIndex());
  law.OnLeaderApplied(kRegion, LogIndex(20));
  law.OnLeaderApplied(kRegion, LogIndex(19));  // One that was deposed, and does not know it.
  const ReadArrival came = law.Arrival(StoreId(2), kRegion);
  CHECK(came.acknowledged == LogIndex(20));
  law.OnConfirmed(StoreId(2), kRegion);
  law.OnLeaderApplied(kRegion, LogIndex(25));
  CHECK(law.Check(StoreId(2), kRegion, came, LogIndex(20)).empty());
  CHECK(law.Check(StoreId(2), kRegion, came, LogIndex(30)).empty());
  CHECK(law.Check(StoreId(2), kRegion, came, LogIndex(19)) ==
        "region 1: store 2 answers a read from the state as of 19; when it came, a leader had applied 20 and may have "
        "acknowledged it");
}

TEST_CASE("ReadLaw: a current answer is wrong if its own replica was not confirmed after the read came") {
  ReadLaw law;
  law.OnConfirmed(StoreId(2), kRegion);
  const ReadArrival came = law.Arrival(StoreId(2), kRegion);
  law.OnConfirmed(StoreId(3), kRegion);
  law.OnConfirmed(StoreId(2), RegionId(5));
  CHECK(law.Check(StoreId(2), kRegion, came, LogIndex(20)) ==
        "region 1: store 2 answers a read, but no lease or quorum has confirmed that it leads since the read came");
  law.OnConfirmed(StoreId(2), kRegion);
  CHECK(law.Check(StoreId(2), kRegion, came, LogIndex(20)).empty());
}

TEST_CASE("ClusterOracle: a stale answer is seen where it leaves its store") {
  ClusterOracle oracle([](StoreId) { return std::nullopt; });
  StoreObserver* const deposed = oracle.ObserverOf(StoreId(1));
  Apply(oracle, 1, raft::Role::kLeader, 7);
  const ReadArrival before = deposed->OnReadCame(kRegion);
  Apply(oracle, 3, raft::Role::kFollower, 9);  // Followers acknowledge nothing.
  const ReadArrival still_before = deposed->OnReadCame(kRegion);
  deposed->OnReadAsked(kRegion, PeerId(1), 77);
  deposed->OnReadServed(kRegion, PeerId(1), 77, LogIndex(7));
  Apply(oracle, 2, raft::Role::kLeader, 9);
  deposed->OnReadAnswered(kRegion, before, LogIndex(7));
  deposed->OnReadAnswered(kRegion, still_before, LogIndex(7));
  CHECK(oracle.verdict().verdict == LawReport::Verdict::kHolds);
  deposed->OnReadAnswered(kRegion, deposed->OnReadCame(kRegion), LogIndex(7));
  CHECK(oracle.verdict().law == "read-sees-acknowledged");
  CHECK(oracle.verdict().words.contains("a leader had applied 9"));
}

}  // namespace
}  // namespace orrery::faults
