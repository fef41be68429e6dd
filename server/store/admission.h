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

/// Returns how many bytes of writes may be in progress. As the engine's backlog grows, this falls from
/// `write_bytes_max` to 1, which admits one write at a time, just before the engine would stall. Pure.
uint64_t WriteWindow(const EngineBacklog& backlog, const StoreOptions& options);

/// Limits the bytes of raw writes and prewrites that a store has accepted and not yet answered. Commits, rollbacks and
/// heartbeats bypass it, because refusing them would prolong locks. Owned by the node; it must outlive its tickets.
/// Never suspends.
class Admission {
 public:
  /// A region counts as stuck once one of its writes has been in progress for this long. Detection can take twice as
  /// long.
  static constexpr Duration kStuckAfter = milliseconds(500);

  /// What one admitted write counts against the limit on bytes in progress: its size plus a fixed overhead.
  struct Charge {
    int64_t period = 0;  ///< The write's arrival time, in units of kStuckAfter.
    RegionId region;
    uint64_t bytes = 0;
  };

  /// Holds an admitted write's share of the window, and releases it on destruction.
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

  /// The arguments must outlive this object.
  Admission(Runtime& runtime, Engine& engine, const StoreOptions& options)
      : runtime_(runtime), engine_(engine), options_(options), window_(options.write_bytes_max) {}

  /// Admits a write whose keys and values total `bytes`, or returns kBusy with the name of the limit. A write is never
  /// refused for its own size. It is also admitted if all writes in progress are in a larger power-of-two size class,
  /// so large writes cannot starve small ones; such small writes add less than twice the smallest large one. While n
  /// regions are stuck, the other regions share a further 1/(n + 1) of the window.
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
  Instant next_check_ = Instant::Min();
  uint64_t bytes_ = 0;
  std::array<uint32_t, 65> writes_by_width_{};  ///< The number of writes in progress, by the bit width of their size.
  boost::container::flat_map<std::pair<RegionId, int64_t>, uint64_t> bytes_by_period_;
  uint64_t refused_ = 0;
};

}  // namespace orrery
