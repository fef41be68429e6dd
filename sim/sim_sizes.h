#pragma once

#include <map>
#include <string_view>

#include "runtime/base/tunable_size.h"

namespace orrery::sim {

class World;

/// Lowers some tunable sizes of a run to 1, 2 or 3, for as long as it exists. Each is a buggify site, and is small if
/// both it and the site "size.any" are active; so most runs have no small size, and the others have several. A small
/// size that changes a result hits the probe of the same name.
///
/// Small sizes return to their usual values for 100 ms of every 400 ms of virtual time. That bounds how long they can
/// delay a large request. A size depends only on the seed and the time, so reading one changes no later choice.
class SimSizes final : public SizeOverride {
 public:
  /// `world` outlives this object.
  explicit SimSizes(World& world);

  size_t SizeAt(const char* site) override;
  void OnEffect(const char* site) override;

 private:
  World& world_;
  const bool any_;
  std::map<std::string_view, size_t> drawn_;  ///< By site; 0 for the usual size.
};

}  // namespace orrery::sim
