#include "raft/region/log/log_claims.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

constexpr PeerId kPeer{2};

raft::Progress At(uint64_t match, raft::ProgressState state) {
  raft::Progress progress;
  progress.peer = kPeer;
  progress.state = state;
  progress.match = LogIndex(match);
  return progress;
}

TEST_CASE("LogClaims: the log behind a snapshot stays until its receiver has caught up") {
  LogClaims claims;
  CHECK(claims.Limit(LogIndex(500)) == LogIndex(500));
  claims.Begin(kPeer, LogIndex(100));
  for (int i = 0; i < 50; ++i) claims.Look({At(10, raft::ProgressState::kSnapshot)}, LogIndex(400));
  CHECK(claims.Limit(LogIndex(500)) == LogIndex(100));
  CHECK(claims.Limit(LogIndex(50)) == LogIndex(50));
  claims.Look({At(300, raft::ProgressState::kReplicate)}, LogIndex(500));
  CHECK(claims.Limit(LogIndex(500)) == LogIndex(300));
  claims.Look({At(510, raft::ProgressState::kReplicate)}, LogIndex(510));
  CHECK(claims.Limit(LogIndex(500)) == LogIndex(500));
}

TEST_CASE("LogClaims: a claim ends with a failed snapshot, with the member, and with patience") {
  LogClaims claims;
  claims.Begin(kPeer, LogIndex(100));
  SUBCASE("failed") {
    claims.End(kPeer);
  }
  SUBCASE("no member any more") {
    claims.Look({}, LogIndex(400));
  }
  SUBCASE("too slow for the writes") {
    claims.Look({At(10, raft::ProgressState::kSnapshot)}, LogIndex(400));
    for (int i = 0; i < 8; ++i) claims.Look({At(101, raft::ProgressState::kReplicate)}, LogIndex(400));
    CHECK(claims.Limit(LogIndex(500)) == LogIndex(101));
    claims.Look({At(101, raft::ProgressState::kReplicate)}, LogIndex(400));
  }
  CHECK(claims.Limit(LogIndex(500)) == LogIndex(500));
}

TEST_CASE("LogClaims: whoever keeps up loses nothing that is on its way to it; whoever stands still does") {
  LogClaims claims;
  claims.Look({At(100, raft::ProgressState::kReplicate)}, LogIndex(105));
  claims.Look({At(106, raft::ProgressState::kReplicate)}, LogIndex(110));
  CHECK(claims.Limit(LogIndex(110)) == LogIndex(106));
  claims.Look({At(106, raft::ProgressState::kReplicate)}, LogIndex(120));
  CHECK(claims.Limit(LogIndex(120)) == LogIndex(120));
}

}  // namespace
}  // namespace orrery
