#include "pd/operator.h"

#include "runtime/base/assert.h"

namespace orrery {
namespace {

const RegionMember* Find(const RegionReport& report, StoreLife life) {
  const RegionMember* member = report.region.MemberOn(life.store);
  return member != nullptr && member->life == life ? member : nullptr;
}

bool Votes(const RegionReport& report, StoreLife life) {
  const RegionMember* member = Find(report, life);
  return member != nullptr && !member->learner;
}

StepState DoneIf(bool done) {
  return done ? StepState::kDone : StepState::kToDo;
}

StepState JudgeAddLearner(const Step& step, const RegionReport& report) {
  const RegionMember* member = report.region.MemberOn(step.store.store);
  if (member == nullptr) return StepState::kToDo;
  if (member->life != step.store) return StepState::kImpossible;  // An earlier life is a member there.
  return DoneIf(!member->learner || !report.IsPending(member->peer));
}

StepState JudgePromote(const Step& step, const RegionReport& report) {
  if (Find(report, step.store) == nullptr) return StepState::kImpossible;
  const bool other_votes = step.instead_of.store.valid() && Votes(report, step.instead_of);
  return DoneIf(Votes(report, step.store) && !other_votes);
}

StepState JudgeTransfer(const Step& step, const RegionReport& report) {
  const RegionMember* leader = report.Leader();
  if (leader == nullptr) return StepState::kToDo;
  const bool done = step.instead_of.store.valid() ? leader->life != step.instead_of : leader->life == step.store;
  if (done) return StepState::kDone;
  return Votes(report, step.store) ? StepState::kToDo : StepState::kImpossible;
}

std::string Name(StoreLife life) {
  return "store " + ToString(life.store);
}

}  // namespace

Step AddLearner(StoreLife store) {
  return Step{.kind = Step::Kind::kAddLearner, .store = store};
}
Step Promote(StoreLife store, StoreLife instead_of) {
  return Step{.kind = Step::Kind::kPromote, .store = store, .instead_of = instead_of};
}
Step Remove(StoreLife store) {
  return Step{.kind = Step::Kind::kRemove, .store = store};
}
Step TransferLeader(StoreLife to, StoreLife instead_of) {
  return Step{.kind = Step::Kind::kTransferLeader, .store = to, .instead_of = instead_of};
}
Step Split(const Region& region, std::vector<Bytes> keys) {
  return Step{.kind = Step::Kind::kSplit, .keys = std::move(keys), .version = region.epoch.version};
}

Step Absorb(const Region& target, const Region& source) {
  return Step{.kind = Step::Kind::kMerge, .keys = {source.begin}, .version = target.epoch.version};
}

StepState Judge(const Step& step, const RegionReport& report) {
  switch (step.kind) {
    case Step::Kind::kAddLearner: return JudgeAddLearner(step, report);
    case Step::Kind::kPromote: return JudgePromote(step, report);
    case Step::Kind::kRemove: return DoneIf(Find(report, step.store) == nullptr);
    case Step::Kind::kTransferLeader: return JudgeTransfer(step, report);
    case Step::Kind::kSplit: return DoneIf(report.region.epoch.version > step.version);
    case Step::Kind::kMerge:
      if (report.region.begin <= step.keys.front()) return StepState::kDone;
      return report.region.epoch.version == step.version ? StepState::kToDo : StepState::kImpossible;
  }
  ORRERY_UNREACHABLE("kind of step");
}

std::string ToString(const Step& step) {
  const std::string instead = step.instead_of.store.valid() ? " instead of " + Name(step.instead_of) : "";
  switch (step.kind) {
    case Step::Kind::kAddLearner: return "add a learner on " + Name(step.store);
    case Step::Kind::kPromote: return "promote " + Name(step.store) + instead;
    case Step::Kind::kRemove: return "remove " + Name(step.store);
    case Step::Kind::kTransferLeader: return "let " + Name(step.store) + " lead" + instead;
    case Step::Kind::kSplit: return step.keys.empty() ? "split in halves" : "split at the given keys";
    case Step::Kind::kMerge: return "absorb the region before it";
  }
  ORRERY_UNREACHABLE("kind of step");
}

std::string ToString(const std::vector<Step>& steps) {
  std::string text;
  for (const Step& step : steps) text += (text.empty() ? "" : ", ") + ToString(step);
  return text;
}

}  // namespace orrery
