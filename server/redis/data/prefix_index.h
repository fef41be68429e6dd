#pragma once

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "runtime/base/bytes.h"

namespace orrery {

/// An index of the key prefixes to which clients listen. Nothing suspends.
class RedisPrefixIndex {
 public:
  void Add(const Bytes& prefix, uint64_t client) { listeners_.emplace(prefix, client); }
  void Remove(const Bytes& prefix, uint64_t client) { listeners_.erase({prefix, client}); }

  struct Found {
    std::vector<uint64_t> clients;
    size_t steps = 0;  ///< One for each client, and at most one for each byte of the key.
  };
  /// The listeners to the prefixes of `key`.
  Found Find(ByteView key) const {
    Found found;
    for (auto next = listeners_.upper_bound({Bytes(key), UINT64_MAX}); next != listeners_.begin(); ++found.steps) {
      const auto& [prefix, client] = *--next;
      if (key.starts_with(prefix)) {
        found.clients.push_back(client);
        continue;
      }
      // A prefix of the key that sorts before this one is a prefix of both.
      key = {key.begin(), std::ranges::mismatch(key, prefix).in1};
      next = listeners_.upper_bound({Bytes(key), UINT64_MAX});
    }
    return found;
  }

 private:
  std::set<std::pair<Bytes, uint64_t>> listeners_;
};

}  // namespace orrery
