#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "runtime/base/metrics.h"
#include "runtime/base/time.h"

namespace orrery {

/// Records the latencies and errors of one protocol's requests, by method. Never suspends.
class RequestStats {
 public:
  struct Method {
    Histogram micros{64, 20};
    uint64_t errors = 0;

    void Add(Duration took) { micros.Add(static_cast<uint64_t>(std::max<int64_t>(took / microseconds(1), 0))); }
  };

  /// Lives as long as this object. Pass only names of methods that exist: each becomes a series.
  Method& Of(std::string_view name) {
    const auto found = methods_.find(name);
    return found != methods_.end() ? found->second : methods_[std::string(name)];
  }
  const std::map<std::string, Method, std::less<>>& methods() const { return methods_; }

 private:
  std::map<std::string, Method, std::less<>> methods_;
};

}  // namespace orrery
