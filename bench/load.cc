#include "bench/load.h"

#include <nlohmann/json.hpp>
#include <optional>

namespace orrery::bench {
std::string LoadResult::ToJson(const LoadOptions& options) {
  const std::optional<uint64_t> worst = ended.Least();
  return nlohmann::json({{"operation", options.operation},
                         {"clients", options.clients},
                         {"value_bytes", options.value_bytes},
                         {"offered_rate", options.rate},
                         {"operations", latencies.count()},
                         {"errors", errors},
                         {"first_error", first_error},
                         {"per_second", static_cast<double>(latencies.count()) / seconds},
                         {"worst_second", worst ? nlohmann::json(*worst) : nlohmann::json()},
                         {"mean_us", latencies.MeanMicros()},
                         {"p50_us", latencies.QuantileMicros(0.5)},
                         {"p99_us", latencies.QuantileMicros(0.99)},
                         {"p999_us", latencies.QuantileMicros(0.999)}})
      .dump();
}

}  // namespace orrery::bench
