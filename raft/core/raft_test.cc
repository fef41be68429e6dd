#include "raft/core/raft.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <memory>
#include <vector>

#include "raft/core/model/model_node.h"

namespace orrery::raft {
namespace {

ConfState Voters(std::initializer_list<uint64_t> peers) {
  ConfState conf;
  for (const uint64_t peer : peers) conf.members.push_back(Member{PeerId(peer), MemberRole::kVoter, {}});
  return conf;
}

/// Every message arrives, every write is stored at once.
struct Group {
  RaftOptions options;
  GroupOracle oracle;
  std::vector<std::unique_ptr<ModelNode>> nodes;
  std::vector<Message> wire;

  explicit Group(std::initializer_list<uint64_t> peers) {
    for (const uint64_t peer : peers) {
      nodes.push_back(std::make_unique<ModelNode>(PeerId(peer), options, BootstrapState(Voters(peers)), peer, &oracle));
    }
  }
  ModelNode& node(uint64_t peer) { return *nodes[peer - 1]; }
  void Settle() {
    for (bool busy = true; busy;) {
      busy = false;
      for (auto& node : nodes) {
        node->Pump(wire);
        node->Persist(100, wire);
        node->taken.clear();
        REQUIRE(node->Check().ToString() == "OK");
      }
      std::vector<Message> arriving = std::exchange(wire, {});
      for (const Message& message : arriving) {
        node(message.to.value()).raft().Step(message).IgnoreError();
        busy = true;
      }
      for (auto& node : nodes) busy = busy || node->raft().HasReady();
    }
  }
};

TEST_CASE("Raft: three peers elect the one that campaigns, and it replicates") {
  Group group({1, 2, 3});
  REQUIRE(group.node(1).raft().Campaign().ok());
  group.Settle();
  CHECK(group.node(1).raft().role() == Role::kLeader);
  const Result<LogIndex> index = group.node(1).raft().Propose(Payload("x"));
  REQUIRE(index.ok());
  group.Settle();
  for (auto& node : group.nodes) CHECK(node->disk().applied() == *index);
}

TEST_CASE("Raft: a group is at rest once everybody has everything and the leader has heard so") {
  Group group({1, 2, 3});
  Raft& leader = group.node(1).raft();
  const auto all_rest = [&] {
    return std::all_of(group.nodes.begin(), group.nodes.end(), [](const auto& n) { return n->raft().IsAtRest(); });
  };
  CHECK_FALSE(all_rest());  // They follow nobody.
  REQUIRE(leader.Campaign().ok());
  group.Settle();
  CHECK(all_rest());
  REQUIRE(leader.Propose(Payload("x")).ok());
  CHECK_FALSE(leader.IsAtRest());
  group.Settle();
  CHECK(all_rest());

  // Heartbeats that nobody answers: a member may be gone.
  for (uint32_t tick = 0; tick < group.options.heartbeat_ticks; ++tick) leader.Tick();
  std::vector<Message> lost;
  group.node(1).Pump(lost);
  CHECK(lost.size() == 2);
  CHECK_FALSE(leader.IsAtRest());
  CHECK(group.node(2).raft().IsAtRest());
  const PeerId both[] = {PeerId(2), PeerId(3)};
  CHECK_FALSE(leader.IsAtRest(both));  // No majority would be left.
  for (uint32_t tick = 0; tick < group.options.heartbeat_ticks; ++tick) leader.Tick();
  group.Settle();
  CHECK(all_rest());

  REQUIRE(leader.TransferLeader(PeerId(2)).ok());
  CHECK_FALSE(leader.IsAtRest());
}

TEST_CASE("Raft: a group of one commits only what is stored") {
  Group group({1});
  ModelNode& node = group.node(1);
  REQUIRE(node.raft().Campaign().ok());
  std::vector<Message> out;
  node.Pump(out);
  CHECK(node.raft().role() == Role::kCandidate);  // Its own vote is not durable yet.
  node.Persist(1, out);
  CHECK(node.raft().role() == Role::kLeader);
  node.Pump(out);
  CHECK(node.raft().commit() == kBootstrapIndex);
  node.Persist(1, out);
  CHECK(node.raft().commit() == kBootstrapIndex.Next());
  CHECK(out.empty());
}

TEST_CASE("Raft: a candidate waits for its disk, however long an election may last") {
  Group group({1});
  ModelNode& node = group.node(1);
  REQUIRE(node.raft().Campaign().ok());
  std::vector<Message> out;
  node.Pump(out);
  const Term term = node.raft().term();
  for (uint32_t tick = 0; tick < 10 * group.options.election_ticks; ++tick) node.raft().Tick();
  node.Pump(out);
  CHECK(node.raft().term() == term);
  node.Persist(1, out);
  CHECK(node.raft().role() == Role::kLeader);
}

TEST_CASE("Raft: a candidate has more patience with each election that nobody decides") {
  Group group({1, 2});
  ModelNode& node = group.node(1);
  std::vector<Message> lost;
  REQUIRE(node.raft().Campaign().ok());
  std::vector<uint32_t> lasted;
  while (lasted.size() < 4) {
    node.Pump(lost);
    node.Persist(100, lost);
    const Term term = node.raft().term();
    uint32_t ticks = 0;
    for (lost.clear(); lost.empty(); ++ticks) {  // Until it asks about the next term.
      node.raft().Tick();
      node.Pump(lost);
    }
    lasted.push_back(ticks);
    // The other would vote, but its answer comes too late for this election.
    node.raft()
        .Step(Message{.from = PeerId(2),
                      .to = PeerId(1),
                      .term = term,
                      .body = VoteResponse{.pre_vote = true, .granted = true, .campaign_term = term.Next()}})
        .IgnoreError();
    REQUIRE(node.raft().term() == term.Next());
  }
  const uint32_t usual = group.options.election_ticks;
  CHECK(lasted[0] < 2 * usual);
  CHECK(lasted[1] >= 2 * usual);
  CHECK(lasted[2] >= 4 * usual);
  CHECK(lasted[3] < 8 * usual);
}

}  // namespace
}  // namespace orrery::raft
