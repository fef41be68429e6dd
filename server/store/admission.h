#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <utility>

#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "server/store_config.h"
#include "storage/engine.h"

namespace orrery {

struct Runtime;

/// How many bytes of writes may be in work. From `write_bytes_max` it falls to 1, which lets one write in at a time,
/// just before the engine would stall. Pure.
uint64_t WriteWindow(const EngineBacklog& backlog, const StoreOptions& options);

/// Bounds the raw writes and prewrites that a store has accepted and not answered. Commits, rollbacks and heartbeats do
/// not pass here: refusing them would keep locks. Owned by the node; outlives its tickets. Never suspends.
class Admission {
 public:
  /// A write in work, until it is destroyed.
  class Ticket {
   public:
    Ticket() = default;
    Ticket(Admission& admission, uint64_t bytes) : admission_(&admission), bytes_(bytes) {
      admission.bytes_ += bytes;
      ++admission.writes_by_width_[std::bit_width(bytes)];
    }
    Ticket(Ticket&& other) noexcept : admission_(std::exchange(other.admission_, nullptr)), bytes_(other.bytes_) {}
    Ticket& operator=(Ticket&& other) noexcept {
      std::swap(admission_, other.admission_);
      std::swap(bytes_, other.bytes_);
      return *this;
    }
    ~Ticket() {
      if (admission_ == nullptr) return;
      admission_->bytes_ -= bytes_;
      --admission_->writes_by_width_[std::bit_width(bytes_)];
    }

   private:
    Admission* admission_ = nullptr;
    uint64_t bytes_ = 0;
  };

  /// The references outlive it.
  Admission(Runtime& runtime, Engine& engine, const StoreOptions& options)
      : runtime_(runtime), engine_(engine), options_(options), window_(options.write_bytes_max) {}

  /// `bytes`: of its keys and values. kBusy names the limit; a write is never refused for its own size. Nor is it
  /// refused if all writes in work are of a larger power of two: large writes cannot starve small ones, and those add
  /// less than twice the smallest of them.
  Result<Ticket> Admit(uint64_t bytes);

  uint64_t bytes() const { return bytes_; }
  uint64_t window() const { return window_; }
  uint64_t refused() const { return refused_; }

 private:
  Runtime& runtime_;
  Engine& engine_;
  const StoreOptions& options_;
  uint64_t window_;
  Instant next_look_ = Instant::Min();
  uint64_t bytes_ = 0;
  std::array<uint32_t, 65> writes_by_width_{};  ///< In work, by the bit width of their size.
  uint64_t refused_ = 0;
};

}  // namespace orrery
