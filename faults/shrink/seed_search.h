#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "faults/capsule/capsule.h"
#include "faults/shrink/candidate_judge.h"
#include "faults/shrink/random_cuts.h"
#include "runtime/base/random.h"

namespace orrery::faults {

/// The CPU seconds that a replay is expected to take. A function of the capsule, so that no decision depends on timing.
double EstimatedCpuSeconds(const Capsule& capsule);

/// Shrinks a failure whose timing does not survive a removal: it cuts the capsule at random and looks for the failure
/// again in nearby seeds of the smaller run. Each cut gets CPU time in proportion to what it removes and to how often
/// it has worked, so cheap candidates get many seeds. The result does not depend on the number of jobs.
class SeedSearch {
 public:
  struct Found {
    Capsule capsule;
    std::string_view cut;  ///< RandomCut::name.
  };

  /// `judge` outlives the search. `accused`: the workload that is never dropped, or empty.
  SeedSearch(CandidateJudge& judge, std::string accused, Random random);

  /// A capsule that is smaller than `best` and fails. Blocks. Nullopt once the last stage has spent its budget without
  /// finding one, or the judge has ended.
  std::optional<Found> Next(const Capsule& best);

 private:
  /// Counts recent attempts and successes, to estimate a success rate.
  struct Record {
    double tries = 0;
    double wins = 0;

    double rate() const { return (wins + 1) / (tries + 2); }
  };
  /// A RandomCut, the share of the capsule that it keeps, and its success so far.
  struct Move {
    const RandomCut* cut = nullptr;
    double keep = 0;
    Record record;
  };
  class Round;

  std::optional<Found> SearchStage(const Capsule& best);

  CandidateJudge& judge_;
  const std::string accused_;
  const Random random_;
  CutStage stage_ = CutStage::kWorkloads;
  uint64_t rounds_ = 0;
  std::vector<Move> moves_;
  std::array<Record, kReseedings> reseedings_;
};

}  // namespace orrery::faults
