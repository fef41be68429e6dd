#include "faults/cluster/steady_writer.h"

#include <iterator>
#include <limits>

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
  const AvailabilityLaw::Client self{SimCluster::ClientNode(0), std::numeric_limits<uint64_t>::max()};
  Clock& clock = host.runtime().clock;
  for (uint64_t ordinal = 1; !stopping_; ++ordinal) {
    watch_.OnAsked(self, {.tap = &host.tap()});
    const Status status = host.kv().Put(NumberedKey("steady", ordinal % kKeys), MakeValue(ordinal, pace_.value_bytes),
                                        Deadline::After(clock.Now(), kPatience));
    watch_.OnAnswered(self, status.ok());
    if (status.ok()) ++written_;
    host.runtime().scheduler.SleepUntil(clock.Now() + pace_.pause);
  }
  watch_.OnLeft(self);
  idle_ = true;
}

}  // namespace orrery::faults
