#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "api/proto/clusterpb.pb.h"
#include "server/store/addresses/address_check.h"

namespace orrery {

/// What a store has concluded about its own addresses from the checks of other stores. An address is unreachable once
/// it has failed in two conclusive rounds in a row, and until it passes one. Pure.
class AddressVerdicts {
 public:
  /// The kind of the address at which other stores reach this one. The kinds of client addresses are the keys of Doors.
  static constexpr char kOwn[] = "";

  /// Until the first round has ended, the store counts as unchecked.
  void ExpectChecks() { is_unchecked_ = true; }
  /// Records one round's result for an address. Returns true if it has become unreachable, or reachable again.
  bool Record(const std::string& kind, const std::string& address, const joining::AddressTally& tally);

  bool is_unchecked() const { return is_unchecked_; }
  /// Why the address of that kind is unreachable; empty if it is not.
  std::string Problem(const std::string& kind = kOwn) const;
  bool is_unreachable() const;
  /// Whether the address of that kind has failed in its last conclusive round.
  bool HasFailed(const std::string& kind) const;
  /// Whether some address has failed once, so that the next round decides.
  bool IsAnyUndecided() const;

  /// Adds the addresses that are known to be reachable or unreachable.
  void Describe(clusterpb::Activity& activity) const;

 private:
  static constexpr uint32_t kFailedRoundsMin = 2;

  struct Verdict {
    std::string address;
    uint32_t failed_rounds = 0;  ///< In a row, and at most kFailedRoundsMin.
    std::string problem;
  };

  uint32_t FailedRounds(const std::string& kind) const;

  bool is_unchecked_ = false;
  std::map<std::string, Verdict> verdicts_;  ///< By kind.
};

}  // namespace orrery
