#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "runtime/fiber/semaphore.h"
#include "server/redis/lua/interpreter.h"

namespace orrery {

struct Runtime;

/// A compiled script.
struct RedisScript {
  Bytes sha;  ///< Of its text, in hexadecimal.
  Bytes bytecode;
  bool read_only = false;  ///< By the flag no-writes in its first line.
};

/// What the scripts of one process share: interpreters, and a cache of compiled scripts.
class RedisScripts {
 public:
  /// `runtime` outlives it.
  explicit RedisScripts(Runtime& runtime) : runtime_(runtime) {}

  /// An interpreter on loan. Few exist, which bounds the memory of all scripts together.
  class Loan {
   public:
    /// `scripts` outlives it.
    explicit Loan(RedisScripts& scripts) : scripts_(scripts) {}
    ~Loan();
    Loan(const Loan&) = delete;
    Loan& operator=(const Loan&) = delete;

    /// Call it once. kTimeout: all stayed in use. Suspends.
    Result<lua::Interpreter*> Take(Deadline deadline);
    /// Lets it use lua::kMemoryBytesMax. kTimeout: too many others did. Suspends.
    Status Enlarge(Deadline deadline);
    /// From now on KillLongRunning() reaches it. Returns whether that was called since.
    bool MarkLongRunning();

   private:
    RedisScripts& scripts_;
    std::unique_ptr<lua::Interpreter> interpreter_;
    bool taken_ = false;
    bool large_ = false;
    std::optional<uint64_t> kills_before_;
  };
  /// False: there is none. Does not suspend.
  bool KillLongRunning();

  // The cache. None of these suspends.

  struct Cached {
    std::shared_ptr<const RedisScript> script;  ///< Null: it is not in the cache.
    uint64_t stored_at_ms = 0;                  ///< When it was last seen in the database; 0: never.
  };
  Cached Find(const Bytes& sha) const;
  void Remember(const Cached& cached);
  void ForgetAll();

  Runtime& runtime() const { return runtime_; }

 private:
  Runtime& runtime_;
  Semaphore interpreters_{128};
  Semaphore large_interpreters_{2};
  std::vector<std::unique_ptr<lua::Interpreter>> idle_;
  size_t long_running_ = 0;
  uint64_t kills_ = 0;
  std::map<Bytes, Cached> cache_;
  size_t cache_bytes_ = 0;
};

}  // namespace orrery
