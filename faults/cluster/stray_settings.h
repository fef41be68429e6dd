#pragma once

#include <cstdint>

#include "faults/cluster/cluster_shape.h"

namespace orrery {
struct Runtime;
}

namespace orrery::faults {

/// Gives one machine of a finalized cluster wrong flags now and then, as a careless operator would: other values for
/// the cluster's settings, which the store must ignore, or none for a protection, for which it must exit. All other
/// machines keep theirs, so the cluster's values never change. Nothing here suspends.
class StraySettings {
 public:
  /// `shape` must outlive this object.
  explicit StraySettings(const ClusterShape& shape) : shape_(shape) {}

  /// Nothing is drawn while this is off, as it is at first.
  void Allow(bool allowed) { is_allowed_ = allowed; }
  /// Draws the flags for a new run of the program on `machine`. `is_checked_first` says that the store will be judged
  /// before it opens its ports, and `is_blank` that its directory is empty.
  void OnRun(StoreId machine, Runtime& runtime, bool is_checked_first, bool is_blank);
  /// Changes `config` as the machine's present run has drawn it.
  void Apply(StoreId machine, StoreConfig& config) const;
  /// Returns true if the machine's present or last run lacks a protection that the others have.
  bool LacksProtection(StoreId machine) const {
    return machine == machine_ && mistake_ != Mistake::kNone && mistake_ != Mistake::kOtherValues;
  }

 private:
  enum class Mistake : uint8_t { kNone, kOtherValues, kNoAccessControl, kNoRedisPassword, kNoMasterKey };

  const ClusterShape& shape_;
  bool is_allowed_ = false;
  StoreId machine_;  ///< The first that has drawn a mistake.
  Mistake mistake_ = Mistake::kNone;
  uint32_t refusals_ = 0;  ///< The runs that have lacked a protection.
};

}  // namespace orrery::faults
