#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace orrery {

/// Locks that expire: no two clients hold one at the same moment of the cluster's time, and a client is refused one
/// only while another may hold it. Calls come in the order of time.
class LockLaw {
 public:
  /// A client was given lock `lock` at `from_ms`; it gave it back, or it expired, at `to_ms`.
  void Held(uint64_t lock, uint32_t client, uint64_t from_ms, uint64_t to_ms);
  /// Words about the first two who did; empty: the law holds.
  std::string Judge() const;

  using Claim = size_t;
  /// A client is about to ask for a lock that lasts `life_ms`. The outcome is unknown until one of the next three
  /// calls.
  Claim Asked(uint64_t lock, uint64_t life_ms);
  void Failed(Claim claim) { claims_.at(claim).answer = Answer::kFailed; }
  /// Both times are those of the claim's transaction.
  void Granted(Claim claim, uint64_t at_ms) { Answered(claim, Answer::kGranted, at_ms); }
  void Denied(Claim claim, uint64_t at_ms) { Answered(claim, Answer::kDenied, at_ms); }
  /// Giving the lock back was acknowledged.
  void Released(Claim claim) { claims_.at(claim).released_before = claims_.size(); }
  /// Words about a denial that no holder explains; empty: there is none.
  std::string JudgeDenials() const;

 private:
  enum class Answer : uint8_t { kUnknown, kFailed, kGranted, kDenied };
  struct Attempt {
    uint64_t lock = 0;
    uint64_t life_ms = 0;
    Answer answer = Answer::kUnknown;
    uint64_t at_ms = 0;
    Claim released_before = SIZE_MAX;
  };

  void Answered(Claim claim, Answer answer, uint64_t at_ms);

  struct Span {
    uint64_t from_ms = 0;
    uint64_t to_ms = 0;
    uint32_t client = 0;
    friend auto operator<=>(const Span&, const Span&) = default;
  };
  std::map<uint64_t, std::vector<Span>> spans_;
  std::vector<Attempt> claims_;
};

}  // namespace orrery
