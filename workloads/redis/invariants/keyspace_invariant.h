#pragma once

#include <optional>
#include <string>
#include <vector>

#include "workloads/redis/reference.h"

namespace orrery {

/// Checks the keys that only one client writes: every reply equals that of the RedisReference, and a write with an
/// unknown outcome leaves the state before it or the state after it.
///
/// A transaction reports its time, so expiry is checked to the millisecond. Any other command ran at some time between
/// two known ones; it is tried at the first of them and at every expiry in between. If that or a lost reply leaves
/// several states possible, the invariant is unsettled until a read of all keys picks one.
///
/// Times are the cluster's, in milliseconds since 1970. Functions that take replies may yield.
class KeyspaceInvariant {
 public:
  /// The keys are absent. Every request starts in `database`.
  explicit KeyspaceInvariant(uint32_t database) : reference_(database) {}

  /// A transaction ran at `now_ms`. Requires: settled().
  void OnTransaction(const RedisRequest& request, const std::vector<RedisAnswer>& replies, uint64_t now_ms);
  /// The commands ran one by one, from `from_ms` to no later than `until_ms`, if that is known. Their replies and
  /// effects must depend on the time only through keys that expire. Returns false if that leaves too many states
  /// possible, so the keys cannot be used again. Requires: settled().
  bool OnCommands(const RedisRequest& request, const std::vector<RedisAnswer>& replies, uint64_t from_ms,
                  std::optional<uint64_t> until_ms);
  /// The transaction was denied as a whole.
  void OnDenied(const RedisRequest& request);
  /// The request may have taken effect, or may still. Requires: settled().
  void OnUnknown(const RedisRequest& request);

  /// A transaction read all keys at `now_ms`. `written_ms` is the time of the latest transaction that wrote. Returns
  /// false if a write with an unknown outcome is not visible: it may still arrive, so the keys cannot be used again.
  /// Likewise if too many states are possible.
  bool OnInventory(const RedisRequest& request, const std::vector<RedisAnswer>& replies, uint64_t now_ms,
                   uint64_t written_ms);

  bool settled() const { return !pending_; }
  /// An unknown outcome is what keeps it unsettled.
  bool in_doubt() const { return pending_ && !pending_->replies; }
  /// The latest known time.
  uint64_t now_ms() const { return now_ms_; }
  /// The state at that time.
  RedisReference& reference() { return reference_; }
  /// The first violation; empty if there is none.
  const std::string& violation() const { return violation_; }

 private:
  struct Pending {
    RedisRequest request;
    std::optional<std::vector<RedisAnswer>>
        replies;  ///< Of commands that ran one by one; nullopt: the outcome is unknown.
  };

  /// The states that fit the pending replies; nullopt if there are too many. `mismatches` explains those that do not.
  std::optional<std::vector<RedisReference>> StatesAfterReplies(uint64_t until_ms, std::string& mismatches) const;
  /// The states that a pending request without a reply has left if it ran.
  std::vector<RedisReference> StatesAfterUnknown(uint64_t until_ms, uint64_t written_ms);
  void Advance(uint64_t now_ms);
  void Report(const std::string& violation);

  RedisReference reference_;
  uint64_t now_ms_ = 0;
  std::optional<Pending> pending_;
  std::string violation_;
};

}  // namespace orrery
