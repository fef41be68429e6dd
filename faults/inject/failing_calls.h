#pragma once

#include <map>
#include <string_view>

#include "runtime/base/error_site.h"

namespace orrery::sim {
class World;
}

namespace orrery::faults {

/// While it exists, it makes some calls fail at each error site whose buggify site is active, with any of the site's
/// errors. A failure hits the probe of the same name.
///
/// The first calls of each kind fail with a probability of one in five, which falls to one in a hundred as they repeat.
/// So a call that a run makes only a few times fails too, and retries soon succeed.
class FailingCalls final : public ErrorInjector {
 public:
  /// `world` outlives this object.
  explicit FailingCalls(sim::World& world) : world_(world) {}

  std::optional<StatusCode> ErrorAt(const char* site, uint64_t kind, std::span<const StatusCode> codes) override;

 private:
  struct Site {
    bool is_active = false;
    std::map<uint64_t, uint64_t> calls;  ///< By kind.
  };

  sim::World& world_;
  std::map<std::string_view, Site> sites_;
};

}  // namespace orrery::faults
