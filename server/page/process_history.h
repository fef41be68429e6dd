#pragma once

#include <deque>
#include <functional>
#include <utility>
#include <vector>

#include "api/proto/clusterpb.pb.h"
#include "runtime/base/request_stats.h"
#include "runtime/fiber/task.h"

namespace orrery {

class RpcServer;
struct Runtime;

/// Samples the load of this process for the cluster page, and keeps the last hour in memory. Answers
/// ClusterMethod::kHistory. Owned by the node. Nothing here suspends.
class ProcessHistory {
 public:
  static constexpr Duration kInterval = seconds(10);
  static constexpr size_t kSamples = 360;

  /// The dependencies, which must outlive this object.
  struct Parts {
    Runtime& runtime;
    RpcServer& server;  ///< Of its methods, those for data count.
    const RequestStats& grpc;
    const RequestStats& redis;
    std::function<uint64_t()> round_trip_us;
  };

  explicit ProcessHistory(Parts parts);

 private:
  /// Cumulative counts since the process started.
  struct Totals {
    Instant at;
    std::vector<uint64_t> latencies;  ///< As Histogram::counts.
    uint64_t errors = 0;
    Duration cpu{};
  };

  Totals Count() const;
  void Sample();
  clusterpb::History Describe() const;

  const Parts parts_;
  Totals last_;
  std::deque<std::pair<Instant, clusterpb::HistorySample>> samples_;
  Task loop_;
};

}  // namespace orrery
