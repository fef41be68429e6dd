#include "raft/region/reads.h"

#include "raft/region/observer.h"
#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery {

Reads::Reads(Runtime& runtime, const RegionOptions& options, StoreObserver* observer, RegionId region)
    : runtime_(runtime),
      options_(options),
      observer_(observer),
      region_(region),
      context_(runtime.random.Split("read").Split(region.value()).key()) {}

bool Reads::MayUseLease(const raft::Raft& raft, Term applied_term) const {
  if (!options_.lease_reads) return false;
  if (!raft.MayServeLease()) return false;
  // What earlier leaders acknowledged stands at or before this leader's first entry: it must be applied.
  if (applied_term != raft.term()) return false;
  return !runtime_.probes.Buggify("region.read.lease_refused", 0.1);  // Legal: a quorum is always right.
}

bool Reads::LeaseHolds(const raft::Raft& raft, LogIndex applied) const {
  if (!raft.MayServeLease()) return false;
  if (!raft.LeadsAlone() && runtime_.clock.FreshNow() >= lease_until_) return false;
  if (observer_ != nullptr) observer_->OnLeaseRead(region_, raft.id(), raft.term(), applied);
  return true;
}

void Reads::OnHeartbeatLeaves(uint64_t round) {
  if (!sent_rounds_.empty() && sent_rounds_.back().round >= round) return;
  sent_rounds_.push_back(SentRound{.round = round, .at = runtime_.clock.FreshNow()});
}

/// For election_ticks of their clocks after the round was sent its members elect nobody else. Their first two ticks may
/// come at once, if one was paused after it had read its clock, and their clocks may run faster than ours.
void Reads::OnQuorumRound(uint64_t round, const raft::Raft& raft) {
  while (!sent_rounds_.empty() && sent_rounds_.front().round < round) sent_rounds_.pop_front();
  if (sent_rounds_.empty() || sent_rounds_.front().round != round) return;
  const int64_t ticks = static_cast<int64_t>(options_.raft.election_ticks) - 2;
  const int64_t percent = 100 - static_cast<int64_t>(options_.clock_drift_percent);
  const Instant until = sent_rounds_.front().at + Duration(options_.tick.count() * ticks / 100 * percent);
  lease_until_ = std::max(lease_until_, until);
  if (observer_ == nullptr || !options_.lease_reads) return;
  observer_->OnLease(region_, raft.id(), raft.term(), lease_until_);
}

void Reads::ForgetLease() {
  sent_rounds_.clear();
  lease_until_ = Instant::Min();
}

void Reads::Add(Deadline deadline, Done done) {
  if (count_ >= options_.pending_reads_max) {
    ORRERY_PROBE(runtime_.probes, "region.read.queue_full");
    return done(Status(StatusCode::kBusy, "too many reads wait for a quorum"));
  }
  ++count_;
  new_reads_.push_back(Waiting{.deadline = deadline, .done = std::move(done)});
}

void Reads::Ask(raft::Raft& raft, const Status& not_leader) {
  if (new_reads_.empty()) return;
  // A number no other incarnation of this peer has used: the key is new at every start.
  const uint64_t context = Mix64(context_ + rounds_.size());
  context_ = context;
  const Status asked = raft.ReadIndex(context);
  if (!asked.ok()) {
    std::vector<Waiting> reads;
    reads.swap(new_reads_);
    count_ -= reads.size();
    const Status why = asked.code() == StatusCode::kNotLeader ? not_leader : asked;
    for (Waiting& read : reads) read.done(why);
    return;
  }
  if (observer_ != nullptr) observer_->OnReadAsked(region_, raft.id(), context);
  rounds_.push_back(Round{.context = context, .reads = std::move(new_reads_)});
  new_reads_.clear();
}

void Reads::OnReadState(const raft::ReadState& state) {
  for (auto round = rounds_.begin(); round != rounds_.end(); ++round) {
    if (round->context != state.context) continue;
    indexed_.push_back(Indexed{.index = state.index, .context = state.context, .reads = std::move(round->reads)});
    rounds_.erase(round);
    return;
  }
  ORRERY_PROBE(runtime_.probes, "region.read.late_answer");
}

/// Indexes never fall within a term, and a new term forgets all reads.
void Reads::Serve(const raft::Raft& raft, LogIndex applied) {
  while (!indexed_.empty() && indexed_.front().index <= applied) {
    Indexed served = std::move(indexed_.front());
    indexed_.pop_front();
    count_ -= served.reads.size();
    if (observer_ != nullptr) observer_->OnReadServed(region_, raft.id(), served.context, applied);
    for (Waiting& read : served.reads) read.done(Status::Ok());
  }
}

void Reads::Fail(const Status& why) {
  std::vector<Waiting> reads = std::move(new_reads_);
  new_reads_.clear();
  const auto take = [&reads](std::vector<Waiting>& more) {
    for (Waiting& read : more) reads.push_back(std::move(read));
  };
  for (Round& round : rounds_) take(round.reads);
  for (Indexed& indexed : indexed_) take(indexed.reads);
  rounds_.clear();
  indexed_.clear();
  count_ = 0;
  for (Waiting& read : reads) read.done(why);
}

void Reads::Rest() {
  ORRERY_ASSERT(!any());
  ForgetLease();
  new_reads_.shrink_to_fit();
  rounds_.shrink_to_fit();
  indexed_.shrink_to_fit();
  sent_rounds_.shrink_to_fit();
}

void Reads::Tick() {
  const Instant now = runtime_.clock.Now();
  for (Round& round : rounds_) ++round.asked_ticks_ago;
  while (!rounds_.empty() && rounds_.front().asked_ticks_ago > options_.raft.election_ticks) {
    ORRERY_PROBE(runtime_.probes, "region.read.asked_again");
    Round round = std::move(rounds_.front());
    rounds_.pop_front();
    for (Waiting& read : round.reads) {
      if (read.deadline.PassedAt(now)) {
        --count_;
        read.done(Status(StatusCode::kTimeout, "no quorum confirmed the read in time"));
      } else {
        new_reads_.push_back(std::move(read));
      }
    }
  }
}

}  // namespace orrery
