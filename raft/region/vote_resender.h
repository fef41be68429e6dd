#pragma once

#include <span>
#include <vector>

#include "raft/core/raft.h"

namespace orrery {

/// Keeps a candidate's vote requests, so that they can be sent again while the election is open. Otherwise one lost
/// request or vote would cost a whole election. Raft treats the copies as duplicates made by the network.
class VoteResender {
 public:
  /// Keeps `message` if it is a vote request. Pre-votes and all other messages are ignored.
  void OnSent(const raft::Message& message) {
    const auto* request = std::get_if<raft::VoteRequest>(&message.body);
    if (request == nullptr || request->pre_vote) return;
    requests_.push_back(message);
    ticks_ = 0;
  }
  /// Counts one tick, and returns the requests to send again after more than `wait_ticks`. Valid until the next call.
  std::span<const raft::Message> Tick(const raft::Raft& raft, uint32_t wait_ticks) {
    if (raft.role() != raft::Role::kCandidate) requests_ = std::vector<raft::Message>();
    std::erase_if(requests_, [&raft](const raft::Message& request) {
      return request.term != raft.term() || !raft.conf().IsVoter(request.to);
    });
    if (requests_.empty() || ++ticks_ <= wait_ticks) return {};
    ticks_ = 0;
    return requests_;
  }

 private:
  std::vector<raft::Message> requests_;
  uint32_t ticks_ = 0;  ///< The number of ticks since the requests were last sent.
};

}  // namespace orrery
