#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "faults/joining/joined_cluster.h"

namespace orrery::faults {

/// The host names of a JoinedCluster's machines: one for each, and one that all share. Between events only.
class DrillNames {
 public:
  /// The address whose name leads to all machines that are in use.
  static constexpr char kShared[] = "stores:1";

  /// Gives each machine a record, which may be slow, and draws --join: the founders' names or the shared name, perhaps
  /// with a name that is silent and one that is unknown. The references outlive it.
  DrillNames(sim::World& world, JoinedCluster& machines, Random random);

  /// The shared name leads to the first `count` machines from now on.
  void Share(size_t count);
  /// Lookups of one name fail, or get no answer, until Heal.
  void Disturb(Random& random);
  /// Every name that is advertised gets its right answer.
  void Heal();
  /// From its next start on, the machine advertises a new name, which --join follows. The old name becomes unknown.
  void Rename(size_t machine);
  /// Only the machine itself knows its name, until Heal.
  void KeepLocal(size_t machine);

 private:
  std::string HostOf(size_t machine);
  sim::NameRecord RecordOf(size_t machine) const;
  sim::NameRecord SharedRecord() const;
  void SetJoin();

  sim::World& world_;
  JoinedCluster& machines_;
  const Random random_;
  size_t shared_count_ = 0;
  size_t renames_ = 0;
};

}  // namespace orrery::faults
