#include "server/redis/lua/scripts.h"

#include "runtime/base/tunable_size.h"

namespace orrery {
namespace {

constexpr size_t kScriptCacheBytesMax = size_t{32} << 20;
constexpr TunableSize kIdleInterpretersMax("size.redis.idle_interpreters", 32);

size_t CachedBytes(const RedisScript& script) {
  return script.bytecode.size() + 256;
}

}  // namespace

RedisScripts::Loan::~Loan() {
  if (interpreter_ != nullptr && !kIdleInterpretersMax.ReachedBy(scripts_.idle_.size())) {
    scripts_.idle_.push_back(std::move(interpreter_));
  }
  if (taken_) scripts_.interpreters_.Release();
  if (large_) scripts_.large_interpreters_.Release();
  if (kills_before_) --scripts_.long_running_;
}

Result<lua::Interpreter*> RedisScripts::Loan::Take(Deadline deadline) {
  ORRERY_ASSERT(!taken_);
  taken_ = scripts_.interpreters_.TryAcquire() || scripts_.interpreters_.AcquireUntil(deadline);
  if (!taken_) return Status(StatusCode::kTimeout, "too many scripts are running");
  if (scripts_.idle_.empty()) {
    ORRERY_ASSIGN_OR_RETURN(interpreter_, lua::Interpreter::Create());
  } else {
    interpreter_ = std::move(scripts_.idle_.back());
    scripts_.idle_.pop_back();
  }
  return interpreter_.get();
}

Status RedisScripts::Loan::Enlarge(Deadline deadline) {
  large_ = large_ || scripts_.large_interpreters_.AcquireUntil(deadline);
  return large_ ? Status::Ok() : Status(StatusCode::kTimeout, "other scripts hold the memory that this one needs");
}

bool RedisScripts::Loan::MarkLongRunning() {
  if (!kills_before_) {
    kills_before_ = scripts_.kills_;
    ++scripts_.long_running_;
  }
  return *kills_before_ != scripts_.kills_;
}

bool RedisScripts::KillLongRunning() {
  ++kills_;
  return long_running_ > 0;
}

RedisScripts::Cached RedisScripts::Find(const Bytes& sha) const {
  const auto found = cache_.find(sha);
  return found == cache_.end() ? Cached() : found->second;
}

void RedisScripts::Remember(const Cached& cached) {
  const auto [entry, added] = cache_.insert_or_assign(cached.script->sha, cached);
  if (added) cache_bytes_ += CachedBytes(*cached.script);
  // The neighbors of a digest are a random choice.
  for (auto victim = std::next(entry); cache_bytes_ > kScriptCacheBytesMax; victim = cache_.erase(victim)) {
    if (victim == cache_.end()) victim = cache_.begin();
    cache_bytes_ -= CachedBytes(*victim->second.script);
  }
}

void RedisScripts::ForgetAll() {
  cache_.clear();
  cache_bytes_ = 0;
}

}  // namespace orrery
