#include "faults/shrink/seed_search.h"

#include <algorithm>
#include <cmath>
#include <set>
#include <utility>

#include "faults/shrink/capsule_edit.h"

namespace orrery::faults {
namespace {

constexpr double kKeptShares[] = {0, 1.0 / 16, 1.0 / 4, 1.0 / 2, 3.0 / 4, 15.0 / 16};
/// What is left of every record after a success: the capsule has changed, so older results say less.
constexpr double kRecordDecay = 0.85;
/// How much likelier a move is to work at its first use on a capsule, when it keeps the seed that is known to fail.
constexpr double kFirstUseFactor = 4;
/// A cut must lower LogSize() by this much to be worth a run.
constexpr double kGainMin = 0.01;
/// How often a move is drawn before it counts as having nothing to remove.
constexpr uint64_t kDrawsMax = 3;

/// What a stage may spend without a success.
struct StageBudget {
  double cpu_seconds;
  size_t runs;
};

StageBudget BudgetOf(CutStage stage, const Capsule& best) {
  if (stage == CutStage::kWorkloads) return {.cpu_seconds = 10, .runs = 60};
  if (stage == CutStage::kScenario) return {.cpu_seconds = 4, .runs = 30};
  // Delta debugging does better on what is already short.
  if (best.operation_count() <= 10 && best.faults.size() <= 3) return {.cpu_seconds = 1, .runs = 20};
  if (best.operation_count() <= 50 && best.faults.size() <= 5) return {.cpu_seconds = 8, .runs = 200};
  return {.cpu_seconds = 60, .runs = 2000};
}

/// Falls by the same amount whenever one dimension is halved. Operations and faults count most.
double LogSize(const Capsule& capsule) {
  const auto log = [](size_t count) { return std::log(static_cast<double>(count)); };
  size_t keys = 1;
  for (const CapsuleWorkload& workload : capsule.workloads) keys += workload.options.keys;
  const double shape = log(capsule.workloads.size() + 1) + log(capsule.client_count() + 1) + log(keys) +
                       log(capsule.cluster.stores + capsule.cluster.spares) +
                       log(1 + static_cast<size_t>(capsule.safety / milliseconds(250)));
  return log(capsule.operation_count() + 10) + log(capsule.faults.size() + 1) + shape / 4;
}

}  // namespace

double EstimatedCpuSeconds(const Capsule& capsule) {
  // A rough fit to the scenarios `transactions` and `regions`; only the ratios between candidates matter much.
  const double stores = capsule.cluster.stores + capsule.cluster.spares;
  const double each_store = 0.005 + 0.0004 * std::chrono::duration<double>(capsule.safety).count() +
                            0.0008 * static_cast<double>(capsule.faults.size()) +
                            0.00015 * static_cast<double>(capsule.operation_count()) +
                            1e-8 * static_cast<double>(ValueBytesOf(capsule));
  return 0.015 + stores * each_store;
}

/// The candidates between two successes, in the order in which they are tried. Each is chosen on the assumption that
/// all before it have passed, so it does not matter how many of those are still running.
class SeedSearch::Round {
 public:
  struct Choice {
    size_t move = 0;
    size_t reseeding = 0;
  };

  Round(const SeedSearch& search, const Capsule& best, double cpu_seconds)
      : search_(search),
        best_(WithSitesPinned(best)),
        random_(search.random_.Split(search.rounds_)),
        cpu_seconds_left_(cpu_seconds),
        moves_(search.moves_),
        reseedings_(search.reseedings_),
        drafts_(moves_.size()) {
    for (size_t move = 0; move < moves_.size(); ++move) {
      if (moves_[move].cut->stage <= search.stage_) Draw(move);
    }
  }

  /// Nullopt: the budget is spent, or nothing can be cut.
  std::optional<Capsule> NextCandidate() {
    size_t move = 0;
    const auto score = [&](size_t i) {
      return drafts_[i].worth * moves_[i].record.rate() * (used_.contains(i) ? 1 : kFirstUseFactor);
    };
    for (size_t i = 1; i < moves_.size(); ++i) move = score(i) > score(move) ? i : move;
    if (score(move) == 0 || cpu_seconds_left_ <= 0) return std::nullopt;
    const Capsule cut = std::move(drafts_[move].capsule);
    const size_t reseeding = ChooseReseeding(cut, used_.insert(move).second);
    cpu_seconds_left_ -= EstimatedCpuSeconds(cut);
    ++moves_[move].record.tries;
    ++reseedings_[reseeding].tries;
    choices_.push_back({move, reseeding});
    Draw(move);
    return Reseeded(cut, static_cast<Reseeding>(reseeding), random_.Split("seed").Split(choices_.size()));
  }

  const std::vector<Choice>& choices() const { return choices_; }

 private:
  /// What a move would try next.
  struct Draft {
    Capsule capsule;
    double worth = 0;  ///< Of a success, per CPU second; 0: the move removes nothing.
  };

  void Draw(size_t move) {
    drafts_[move] = {};
    for (uint64_t draw = 0; draw < kDrawsMax; ++draw) {
      const Random random = random_.Split(move).Split(choices_.size()).Split(draw);
      Capsule cut = moves_[move].cut->apply(best_, {moves_[move].keep, random, search_.accused_});
      const double gain = LogSize(best_) - LogSize(cut);
      if (gain < kGainMin || !cut.Validate().ok()) continue;
      // The root, because a cut that removes more is also less likely to fail.
      const double worth = std::sqrt(gain) / EstimatedCpuSeconds(cut);
      drafts_[move] = {std::move(cut), worth};
      return;
    }
  }

  /// None for the first use of a move, else the one with the best record. Only once is a cut tried without reseeding.
  size_t ChooseReseeding(const Capsule& cut, bool first_use) {
    const auto best_from = [&](size_t first) {
      const auto* best = std::ranges::max_element(reseedings_.begin() + first, reseedings_.end(), {}, &Record::rate);
      return static_cast<size_t>(best - reseedings_.begin());
    };
    const size_t best = first_use ? 0 : best_from(0);
    return best == 0 && !unseeded_.insert(Hash64(FormatCapsule(cut))).second ? best_from(1) : best;
  }

  const SeedSearch& search_;
  const Capsule best_;  ///< Its buggify sites are pinned, so that reseeding keeps those that the failure needs.
  const Random random_;
  double cpu_seconds_left_;
  std::vector<Move> moves_;
  std::array<Record, kReseedings> reseedings_;
  std::vector<Draft> drafts_;  ///< By move.
  std::vector<Choice> choices_;
  std::set<size_t> used_;        ///< Moves that were chosen in this round.
  std::set<uint64_t> unseeded_;  ///< Hashes of the cuts that were tried as they are.
};

SeedSearch::SeedSearch(CandidateJudge& judge, std::string accused, Random random)
    : judge_(judge), accused_(std::move(accused)), random_(random) {
  for (const RandomCut& cut : RandomCuts()) {
    for (const double keep : kKeptShares) moves_.push_back({.cut = &cut, .keep = keep, .record = {}});
  }
}

std::optional<SeedSearch::Found> SeedSearch::Next(const Capsule& best) {
  while (!judge_.ended()) {
    if (std::optional<Found> found = SearchStage(best)) return found;
    if (stage_ == CutStage::kEntries) break;
    stage_ = stage_ == CutStage::kWorkloads ? CutStage::kScenario : CutStage::kEntries;
  }
  return std::nullopt;
}

std::optional<SeedSearch::Found> SeedSearch::SearchStage(const Capsule& best) {
  ++rounds_;
  const StageBudget budget = BudgetOf(stage_, best);
  Round round(*this, best, budget.cpu_seconds);
  std::optional<CandidateJudge::Win> win = judge_.First(
      budget.runs, [&](size_t) { return round.NextCandidate(); }, 1);
  // Candidates after the winner were started only if there were jobs to spare, and must not count.
  const size_t judged = win ? win->index + 1 : round.choices().size();
  for (const Round::Choice& choice : std::span(round.choices()).first(judged)) {
    ++moves_[choice.move].record.tries;
    ++reseedings_[choice.reseeding].tries;
  }
  if (!win) return std::nullopt;
  const auto decay = [](Record& record) { record = {record.tries * kRecordDecay, record.wins * kRecordDecay}; };
  for (Move& move : moves_) decay(move.record);
  for (Record& record : reseedings_) decay(record);
  const Round::Choice winner = round.choices()[win->index];
  ++moves_[winner.move].record.wins;
  ++reseedings_[winner.reseeding].wins;
  return Found{std::move(win->capsule), moves_[winner.move].cut->name};
}

}  // namespace orrery::faults
