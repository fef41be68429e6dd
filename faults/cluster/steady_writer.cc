#include "faults/cluster/steady_writer.h"

#include <iterator>

#include "faults/invariants/operation_bound.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "workloads/values.h"

namespace orrery::faults {
namespace {

constexpr uint64_t kKeys = 64;
constexpr Duration kPatience = seconds(5);
constexpr Duration kPauses[] = {milliseconds(5), milliseconds(20), milliseconds(100)};
constexpr uint32_t kValueBytes[] = {16, 300, 3000};

}  // namespace

SteadyWriter::Pace SteadyWriter::DrawPace(Random random) {
  return {.pause = kPauses[random.Split("pause").Below(std::size(kPauses))],
          .value_bytes = kValueBytes[random.Split("value bytes").Below(std::size(kValueBytes))]};
}

void SteadyWriter::Start() {
  idle_ = false;
  const bool begun = cluster_.world().RunInNode(SimCluster::ClientNode(0), [this](Runtime&) {
    cluster_.Client(0).Spawn({"steady writer", 0}, [this](ClientHost& host) { Run(host); });
  });
  ORRERY_ASSERT(begun);  // Clients are never down or paused.
}

void SteadyWriter::Run(ClientHost& host) {
  OperationBound& bound = cluster_.invariants().Get<OperationBound>();
  OperationBound::Client& self = bound.Add({.name = "the steady writer", .process = SimCluster::ClientNode(0)});
  Clock& clock = host.runtime().clock;
  for (uint64_t ordinal = 1; !stopping_; ++ordinal) {
    bound.OnBegin(self, {.ordinal = ordinal, .kind = OperationKind::kPut, .key = ordinal % kKeys});
    const Status status = host.kv().Put(NumberedKey("steady", ordinal % kKeys), MakeValue(ordinal, pace_.value_bytes),
                                        Deadline::After(clock.Now(), kPatience));
    bound.OnEnd(self, !status.ok());
    if (status.ok()) ++written_;
    host.runtime().scheduler.SleepUntil(clock.Now() + pace_.pause);
  }
  self.has_left = true;
  idle_ = true;
}

}  // namespace orrery::faults
