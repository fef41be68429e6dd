#pragma once

#include <algorithm>
#include <memory>

#include "runtime/base/random.h"
#include "runtime/encryption/master_keys.h"

namespace orrery::encryption {

/// Returns options with one master key and single-threaded entropy, both derived from `random`. They protect nothing,
/// and are only for simulations and tests.
inline Options SeededKeys(Random random) {
  Options options{.entropy = [shared = std::make_shared<Random>(random)](std::span<char> out) {
    Bytes drawn;
    shared->Fill(drawn, out.size());
    std::ranges::copy(drawn, out.begin());
  }};
  options.master_keys.emplace_back(Draw(options.entropy, Key::kBytes));
  return options;
}

}  // namespace orrery::encryption
