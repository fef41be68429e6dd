#pragma once

#include <vector>

#include "runtime/fiber/task.h"
#include "server/store/raw/raw_reader.h"

namespace orrery {

/// Frees the space of raw rows that have expired, in the regions that this store leads: a portion for each entry of the
/// log, as plain deletes. Readers do not notice. One region at a time, and none where nothing can have expired: a
/// leader looks at all rows once, and then knows when the next one expires. Owned by the node.
class ExpirySweeper {
 public:
  /// All that `parts` names outlives it.
  explicit ExpirySweeper(const RawReader::Parts& parts) : parts_(parts) {}
  /// Begins, in a fiber of its own.
  void Start();

 private:
  void Run();
  bool IsDue(RegionId region) const;
  Status Sweep(RegionId region);
  Status Remove(RegionId region, std::vector<Bytes> rows);

  RawReader::Parts parts_;
  Task sweeping_;
};

}  // namespace orrery
