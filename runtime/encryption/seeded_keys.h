#pragma once

#include <algorithm>
#include <memory>

#include "runtime/base/random.h"
#include "runtime/encryption/master_keys.h"

namespace orrery::encryption {

/// One master key, and entropy for one thread, that are functions of `random`. They protect nothing: for simulations
/// and tests.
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
