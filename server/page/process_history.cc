#include "server/page/process_history.h"

#include <algorithm>
#include <numeric>

#include "api/methods.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/process.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// Interpolates within the histogram's step. 0 without requests.
uint64_t QuantileUs(const std::vector<uint64_t>& counts, uint64_t percent) {
  const uint64_t rank = (std::accumulate(counts.begin(), counts.end(), uint64_t{0}) * percent + 99) / 100;
  uint64_t below = 0;
  uint64_t low = 0;
  uint64_t high = RequestStats::Method().micros.first_bound();
  for (const uint64_t count : counts) {
    if (count > 0 && below + count >= rank) return low + (high - low) * (rank - below) / count;
    below += count;
    low = std::exchange(high, 2 * high);
  }
  return 0;
}

}  // namespace

ProcessHistory::ProcessHistory(Parts parts) : parts_(std::move(parts)), last_(Count()) {
  parts_.server.Register(ClusterMethod::kHistory, MethodName(ClusterMethod::kHistory),
                         [this](const RpcContext&, ByteView) -> RpcReply { return Describe().SerializeAsString(); });
  loop_ = parts_.runtime.domain.Spawn("history", [this] {
    while (true) {
      parts_.runtime.scheduler.SleepFor(kInterval);
      Sample();
    }
  });
}

ProcessHistory::Totals ProcessHistory::Count() const {
  Totals totals{.at = parts_.runtime.clock.Now(),
                .latencies = RequestStats::Method().micros.counts(),
                .cpu = parts_.runtime.process.Usage().cpu};
  const auto add = [&totals](const auto& stats) {
    ORRERY_ASSERT(stats.micros.counts().size() == totals.latencies.size());
    std::ranges::transform(totals.latencies, stats.micros.counts(), totals.latencies.begin(), std::plus());
    totals.errors += stats.errors;
  };
  for (const auto& [method, stats] : parts_.server.methods()) {
    if (method >= RpcMethod(StoreMethod::kRawGet)) add(stats);
  }
  for (const RequestStats* protocol : {&parts_.grpc, &parts_.redis}) {
    for (const auto& [method, stats] : protocol->methods()) add(stats);
  }
  return totals;
}

void ProcessHistory::Sample() {
  Totals before = std::exchange(last_, Count());
  std::vector<uint64_t>& latencies = before.latencies;
  std::ranges::transform(last_.latencies, latencies, latencies.begin(), std::minus());
  clusterpb::HistorySample sample;
  sample.set_span_ms(static_cast<uint64_t>((last_.at - before.at) / milliseconds(1)));
  sample.set_requests(std::accumulate(latencies.begin(), latencies.end(), uint64_t{0}));
  sample.set_errors(last_.errors - before.errors);
  sample.set_median_us(QuantileUs(latencies, 50));
  sample.set_p99_us(QuantileUs(latencies, 99));
  sample.set_cpu_ms(static_cast<uint64_t>((last_.cpu - before.cpu) / milliseconds(1)));
  sample.set_resident_bytes(parts_.runtime.process.Usage().resident_bytes);
  sample.set_round_trip_us(parts_.round_trip_us());
  if (samples_.size() == kSamples) samples_.pop_front();
  samples_.emplace_back(last_.at, std::move(sample));
}

clusterpb::History ProcessHistory::Describe() const {
  clusterpb::History history;
  for (const auto& [at, sample] : samples_) {
    clusterpb::HistorySample& described = *history.add_samples() = sample;
    described.set_age_ms(static_cast<uint64_t>((parts_.runtime.clock.Now() - at) / milliseconds(1)));
  }
  return history;
}

}  // namespace orrery
