#include "faults/inject/nemesis.h"

#include <fmt/core.h>

#include <algorithm>

#include "runtime/base/probe.h"

namespace orrery::faults {
namespace {

/// So that reports tell whether faults come at each moment.
void CountMoment(Probes& probes, Moment moment) {
  switch (moment) {
    case Moment::kElection: ORRERY_PROBE(probes, "faults.moment.election"); return;
    case Moment::kChange: ORRERY_PROBE(probes, "faults.moment.change"); return;
    case Moment::kInstall: ORRERY_PROBE(probes, "faults.moment.install"); return;
    case Moment::kSend: ORRERY_PROBE(probes, "faults.moment.send"); return;
    case Moment::kReceive: ORRERY_PROBE(probes, "faults.moment.receive"); return;
    case Moment::kPin: ORRERY_PROBE(probes, "faults.moment.pin"); return;
    case Moment::kNewLog: ORRERY_PROBE(probes, "faults.moment.new_log"); return;
    case Moment::kBetween: ORRERY_PROBE(probes, "faults.moment.between"); return;
    case Moment::kDestroy: ORRERY_PROBE(probes, "faults.moment.destroy"); return;
    case Moment::kSplit: ORRERY_PROBE(probes, "faults.moment.split"); return;
    case Moment::kPrewrite: ORRERY_PROBE(probes, "faults.moment.prewrite"); return;
    case Moment::kCommit: ORRERY_PROBE(probes, "faults.moment.commit"); return;
    case Moment::kCollect: ORRERY_PROBE(probes, "faults.moment.collect"); return;
    case Moment::kMerge: ORRERY_PROBE(probes, "faults.moment.merge"); return;
    case Moment::kIngest: ORRERY_PROBE(probes, "faults.moment.ingest"); return;
    case Moment::kPortion: ORRERY_PROBE(probes, "faults.moment.portion"); return;
    case Moment::kRare: ORRERY_PROBE(probes, "faults.moment.rare"); return;
  }
}

}  // namespace

Nemesis::Nemesis(SimCluster& cluster, FaultExecutor& executor, std::vector<FaultPlan> plans, Random random)
    : world_(cluster.world()),
      executor_(executor),
      resolver_(cluster),
      plans_(std::move(plans)),
      random_(random.Split("faults")),
      short_timeouts_(std::in_place, world_) {}

void Nemesis::Start() {
  started_ = world_.Now();
  failing_calls_.emplace(world_);
  for (size_t i = 0; i < plans_.size(); ++i) ScheduleNext(i, 1);
}

void Nemesis::Stop() {
  stopped_ = true;
  short_timeouts_.reset();
  failing_calls_.reset();
}

std::string Nemesis::IdOf(size_t plan_index, uint64_t ordinal) const {
  const FaultKind kind = plans_[plan_index].kind;
  const auto begin = plans_.begin();
  const auto before = std::count_if(begin, begin + static_cast<std::ptrdiff_t>(plan_index),
                                    [kind](const FaultPlan& plan) { return plan.kind == kind; });
  const std::string which = before == 0 ? "" : fmt::format(".{}", before + 1);
  return fmt::format("{}{}#{}", FaultName(kind), which, ordinal);
}

void Nemesis::ScheduleNext(size_t plan_index, uint64_t ordinal) {
  const FaultPlan& plan = plans_[plan_index];
  if (plan.times != 0 && ordinal > plan.times) return;
  const std::string id = IdOf(plan_index, ordinal);
  Random draw = random_.Split(id).Split("gap");
  const Duration gap(draw.Between(plan.every.count() / 4, plan.every.count() * 7 / 4));
  // A fault that waits for a moment is begun by a later event, which has the id to itself.
  const std::string name = plan.moment ? id + "/armed" : id;
  world_.Schedule(std::max(world_.Now(), started_ + plan.start) + gap, name, [this, plan_index, ordinal] {
    if (stopped_) return;
    const std::optional<Moment> moment = plans_[plan_index].moment;
    if (moment) {
      waiting_.push_back({plan_index, ordinal, resolver_.SeenOf(*moment).count});
    } else {
      Begin(plan_index, ordinal, StoreId());
    }
  });
}

void Nemesis::Look() {
  if (waiting_.empty() || stopped_) return;
  std::vector<Waiting> due;
  std::erase_if(waiting_, [&](const Waiting& waiting) {
    if (resolver_.SeenOf(*plans_[waiting.plan_index].moment).count == waiting.seen) return false;
    due.push_back(waiting);
    return true;
  });
  for (const Waiting& waiting : due) BeginBehindMoment(waiting);
}

/// An event of its own, as when it is replayed.
void Nemesis::BeginBehindMoment(const Waiting& waiting) {
  const FaultPlan& plan = plans_[waiting.plan_index];
  const StoreId there = resolver_.SeenOf(*plan.moment).where;
  const std::string id = IdOf(waiting.plan_index, waiting.ordinal);
  Random draw = random_.Split(id).Split("delay");
  const Duration delay(1 + draw.Between(plan.delay.low.count(), plan.delay.high.count()));
  world_.Schedule(world_.Now() + delay, id, [this, waiting, there] {
    if (!stopped_) Begin(waiting.plan_index, waiting.ordinal, there);
  });
}

void Nemesis::Begin(size_t plan_index, uint64_t ordinal, StoreId there) {
  const FaultPlan& plan = plans_[plan_index];
  const std::string id = IdOf(plan_index, ordinal);
  const Random random = random_.Split(id);
  Random span = random.Split("lasts");
  const Duration lasts(span.Between(plan.lasts.low.count(), plan.lasts.high.count()));
  std::optional<FaultEntry> fault = resolver_.Resolve(plan.kind, random, lasts);
  if (fault && plan.aim != Aim::kUsual && !resolver_.TakeAim(*fault, plan.aim, there)) fault.reset();
  if (fault) {
    if (plan.factor.first != 0) fault->amount = random.Split("factor").Between(plan.factor.first, plan.factor.second);
    fault->id = id;
    fault->at = world_.Now() - started_;
    if (!executor_.Execute(*fault).ok()) fault.reset();
  }
  ++(fault ? tally_.begun : tally_.left_out)[std::string(FaultName(plan.kind))];
  if (fault && plan.moment) CountMoment(world_.probes(), *plan.moment);
  ScheduleNext(plan_index, ordinal + 1);
}

}  // namespace orrery::faults
