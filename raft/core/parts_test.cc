// The parts of the core by themselves: configurations, options, progress and the log.
#include <doctest/doctest.h>

#include "raft/core/codec.h"
#include "raft/core/model/test_group.h"

namespace orrery::raft {
namespace {

ConfState ConfOf(std::vector<MemberRole> roles) {
  ConfState conf;
  for (size_t i = 0; i < roles.size(); ++i) conf.members.push_back(Member{PeerId(i + 1), roles[i], {}});
  return conf;
}

TEST_CASE("Raft configuration: bad changes are named") {
  const auto apply = [](const ConfState& conf, ConfChange change) { return ApplyConfChange(conf, change).status(); };
  const ConfChangeStep add{ConfChangeStep::Kind::kAddVoter, PeerId(4), {}};
  const ConfChangeStep drop{ConfChangeStep::Kind::kRemove, PeerId(1), {}};
  CHECK(apply(Voters(3), {}).code() == StatusCode::kInvalidArgument);
  CHECK(apply(Voters(3), {.transition = {}, .steps = {add, add}, .context = {}}).message().find("peer 4 twice") !=
        std::string::npos);
  CHECK(apply(Voters(1), {.transition = {}, .steps = {drop}, .context = {}}).code() == StatusCode::kInvalidArgument);
  CHECK(apply(Voters(3), {.transition = ConfChange::Transition::kLeave, .steps = {}, .context = {}}).code() ==
        StatusCode::kInvalidArgument);
  const ConfState joint = ConfOf({MemberRole::kVoter, MemberRole::kOutgoingVoter});
  CHECK(apply(joint, {.transition = {}, .steps = {add}, .context = {}}).code() == StatusCode::kConflict);
}

TEST_CASE("Raft options: every range is checked and the message names field and value") {
  CHECK(RaftOptions().Validate().ok());
  const auto refused = [](auto change, const char* named) {
    RaftOptions options;
    change(options);
    const Status status = options.Validate();
    CAPTURE(named);
    CHECK(status.code() == StatusCode::kInvalidArgument);
    CHECK(std::string(status.message()).find(named) != std::string::npos);
  };
  refused([](RaftOptions& o) { o.election_ticks = 1; }, "election_ticks is 1");
  refused([](RaftOptions& o) { o.heartbeat_ticks = 10; }, "heartbeat_ticks is 10");
  refused([](RaftOptions& o) { o.append_bytes_max = 0; }, "append_bytes_max is 0");
  refused([](RaftOptions& o) { o.inflight_messages_max = 0; }, "inflight_messages_max is 0");
  refused([](RaftOptions& o) { o.inflight_bytes_max = 5; }, "inflight_bytes_max is 5");
  refused([](RaftOptions& o) { o.uncommitted_bytes_max = 0; }, "uncommitted_bytes_max is 0");
  refused([](RaftOptions& o) { o.apply_bytes_max = 0; }, "apply_bytes_max is 0");
  refused([](RaftOptions& o) { o.cache_bytes_max = size_t{2} << 30; }, "cache_bytes_max is 2147483648");
  refused([](RaftOptions& o) { o.command_bytes_max = 0; }, "command_bytes_max is 0");
  refused([](RaftOptions& o) { o.pending_reads_max = 0; }, "pending_reads_max is 0");
}

TEST_CASE("Raft progress: the window counts messages and bytes, and an answer frees what it covers") {
  Inflights window;
  window.Add(LogIndex(3), 10);
  window.Add(LogIndex(5), 20);
  CHECK(!window.Full(3, 100));
  CHECK(window.Full(2, 100));
  CHECK(window.Full(3, 30));
  window.FreeThrough(LogIndex(4));
  CHECK(window.size() == 1);
  CHECK(window.bytes() == 20);
  window.FreeThrough(LogIndex(5));
  CHECK(window.size() == 0);
  CHECK(window.bytes() == 0);
  for (uint64_t i = 1; i <= 1000; ++i) {
    window.Add(LogIndex(10 + i), 1);
    if (i > 50) window.FreeFirst();
  }
  CHECK(window.size() == 50);
  CHECK(window.begin()->last == LogIndex(961));
}

TEST_CASE("Raft progress: late answers move nothing back") {
  Progress p;
  p.match = LogIndex(5);
  p.next = LogIndex(9);
  p.state = ProgressState::kReplicate;
  CHECK(!p.Acknowledge(LogIndex(4)));
  CHECK(p.match == LogIndex(5));
  CHECK(!p.Refuse(LogIndex(5), LogIndex(2)));
  CHECK(p.state == ProgressState::kReplicate);
  CHECK(p.Refuse(LogIndex(8), LogIndex(2)));
  CHECK(p.state == ProgressState::kProbe);
  CHECK(p.next == LogIndex(6));  // Never below what the follower holds.
  CHECK(!p.Refuse(LogIndex(8), LogIndex(2)));
  CHECK(p.next == LogIndex(6));
}

TEST_CASE("Raft log: stored and unstored entries read as one, in pages") {
  MemoryLog disk(BootstrapState(Voters(3)));
  Ready write;
  for (uint64_t i = 2; i <= 5; ++i) write.entries.push_back(Command(i, 1 + i / 4, "abc"));
  write.hard_state = HardState{.term = Term(2), .vote = PeerId(), .commit = LogIndex(1)};
  disk.Store(write);
  RaftLog log(disk, disk.Initial());
  REQUIRE(log.Load().ok());
  for (uint64_t i = 6; i <= 8; ++i) log.Append(Command(i, 3, "abc"));
  const size_t one = Command(1, 1, "abc").ByteSize();
  for (const size_t bytes_max : {size_t{0}, one, 2 * one, 3 * one + 1, size_t{1} << 20}) {
    CAPTURE(bytes_max);
    LogIndex next(2);
    while (next <= log.last_index()) {
      const auto page = log.Slice(next, log.last_index().Next(), bytes_max);
      REQUIRE(page.ok());
      REQUIRE(!page->empty());
      CHECK((page->size() == 1 || page->size() * one <= bytes_max));
      for (const Entry& entry : *page) CHECK(entry.index == std::exchange(next, next.Next()));
    }
  }
  CHECK(log.Slice(LogIndex(1), LogIndex(3), 100).code() == StatusCode::kCompacted);
  CHECK(*log.LastAtOrBelow(LogIndex(8), Term(2)) == LogIndex(5));
  CHECK(*log.LastAtOrBelow(LogIndex(8), Term(0)) == LogIndex(1));
}

TEST_CASE("Raft log: truncation takes back what counts as stored, and only uncommitted entries") {
  MemoryLog disk(BootstrapState(Voters(3)));
  RaftLog log(disk, disk.Initial());
  REQUIRE(log.Load().ok());
  for (uint64_t i = 2; i <= 5; ++i) log.Append(Command(i, 1));
  CHECK(log.TakeUnstored().size() == 4);
  log.PersistedTo(LogIndex(5));
  const Result<LogIndex> removed = log.Merge({Command(3, 1), Command(4, 2)});
  REQUIRE(removed.ok());
  CHECK(*removed == LogIndex(4));
  CHECK(log.last_index() == LogIndex(4));
  CHECK(log.persisted() == LogIndex(3));
  const std::vector<Entry> unstored = log.TakeUnstored();
  REQUIRE(unstored.size() == 1);
  CHECK(unstored.front().index == LogIndex(4));
}

TEST_CASE("Raft log: stored positions that contradict each other are named, not repaired") {
  InitialState initial = BootstrapState(Voters(3));
  MemoryLog disk(initial);
  initial.hard_state.commit = LogIndex(9);
  RaftLog log(disk, initial);
  CHECK(log.Load().code() == StatusCode::kCorruption);
}

TEST_CASE("Raft: what no correct peer sends is refused and changes nothing") {
  TestGroup group(3, Plain());
  const auto refused = [&](const Message& message) {
    Bytes before;
    group.raft(1).AppendCanonical(before);
    CHECK(group.raft(1).Step(message).code() == StatusCode::kInvalidArgument);
    Bytes after;
    group.raft(1).AppendCanonical(after);
    CHECK(before == after);
  };
  refused(To1(0, 5, HeartbeatRequest{}));
  refused(To1(1, 5, HeartbeatRequest{}));
  refused(AppendOf(2, 2, 1, 1, {3}, 1));
  refused(AppendOf(2, 5, 1, 1, {3, 2}, 1));
  AppendRequest gap{LogIndex(1), Term(1), LogIndex(1), {Command(3, 2)}};
  refused(To1(2, 2, gap));
  refused(To1(2, 5, VoteRequest{.campaign_term = Term(4)}));
  refused(To1(2, 5, VoteRequest{.campaign_term = Term(5), .last_index = LogIndex(3), .last_term = Term(5)}));
  refused(To1(2, 5, InstallSnapshot{SnapshotMeta{LogIndex(9), Term(2), {}}}));
  CHECK(group.raft(1).Step(Message{PeerId(2), PeerId(3), Term(2), HeartbeatRequest{}}).code() ==
        StatusCode::kWrongTarget);
}

TEST_CASE("Raft: an idle group is small, so that a store may hold many") {
  MESSAGE("sizeof(Raft) = " << sizeof(Raft) << ", sizeof(Progress) = " << sizeof(Progress));
  CHECK(sizeof(Raft) <= 768);
  CHECK(sizeof(Progress) <= 128);
}

}  // namespace
}  // namespace orrery::raft
