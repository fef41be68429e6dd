#pragma once

#include <cstdint>
#include <string>

namespace orrery {

/// The backup interface behind BGSAVE, LASTSAVE and INFO. Nothing here suspends.
class RedisBackups {
 public:
  struct State {
    bool is_running = false;
    bool has_failed = false;  ///< The last one that ended.
    std::string id;           ///< Of the newest finished one; empty: there is none.
    uint64_t taken_ms = 0;    ///< When the database had the state which that one holds; since 1970.
  };

  virtual ~RedisBackups() = default;

  /// Begins a backup of all that was acknowledged so far. Requires: none is running.
  virtual void Begin(bool incremental) = 0;
  virtual const State& state() const = 0;
};

}  // namespace orrery
