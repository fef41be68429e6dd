#pragma once

#include <array>
#include <bit>
#include <boost/container/flat_map.hpp>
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
  /// A region is stuck while one of its writes has been in work for so long. That is noticed within as long again.
  static constexpr Duration kStuckAfter = milliseconds(500);

  /// What the window is charged with for one write.
  struct Charge {
    int64_t period = 0;  ///< Of kStuckAfter, in which it came.
    RegionId region;
    uint64_t bytes = 0;
  };

  /// A write in work, until it is destroyed.
  class Ticket {
   public:
    Ticket() = default;
    Ticket(Admission& admission, const Charge& charge) : admission_(&admission), charge_(charge) {
      admission.Add(charge);
    }
    Ticket(Ticket&& other) noexcept : admission_(std::exchange(other.admission_, nullptr)), charge_(other.charge_) {}
    Ticket& operator=(Ticket&& other) noexcept {
      std::swap(admission_, other.admission_);
      std::swap(charge_, other.charge_);
      return *this;
    }
    ~Ticket() {
      if (admission_ != nullptr) admission_->Remove(charge_);
    }

   private:
    Admission* admission_ = nullptr;
    Charge charge_;
  };

  /// The references outlive it.
  Admission(Runtime& runtime, Engine& engine, const StoreOptions& options)
      : runtime_(runtime), engine_(engine), options_(options), window_(options.write_bytes_max) {}

  /// `bytes`: of its keys and values. kBusy names the limit; a write is never refused for its own size. Nor is it
  /// refused if all writes in work are of a larger power of two: large writes cannot starve small ones, and those add
  /// less than twice the smallest of them. While n regions are stuck, the others share a further (n + 1)th of the
  /// window.
  Result<Ticket> Admit(RegionId region, uint64_t bytes);

  uint64_t bytes() const { return bytes_; }
  uint64_t window() const { return window_; }
  uint64_t refused() const { return refused_; }

 private:
  void Add(const Charge& charge);
  void Remove(const Charge& charge);
  bool PassesStuckRegions(const Charge& charge) const;

  Runtime& runtime_;
  Engine& engine_;
  const StoreOptions& options_;
  uint64_t window_;
  Instant next_look_ = Instant::Min();
  uint64_t bytes_ = 0;
  std::array<uint32_t, 65> writes_by_width_{};  ///< In work, by the bit width of their size.
  boost::container::flat_map<std::pair<RegionId, int64_t>, uint64_t> bytes_by_period_;
  uint64_t refused_ = 0;
};

}  // namespace orrery
