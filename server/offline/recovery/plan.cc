#include "server/offline/recovery/plan.h"

namespace orrery::recovery {

std::vector<LossRange> LossRanges(const Plan& plan) {
  std::vector<LossRange> ranges;
  for (const Piece& piece : plan.pieces) {
    if (piece.complete) continue;
    const bool empty = !piece.source.valid();
    if (!ranges.empty() && ranges.back().end == piece.region.begin && ranges.back().empty == empty) {
      ranges.back().end = piece.region.end;
    } else {
      ranges.push_back({.begin = piece.region.begin, .end = piece.region.end, .empty = empty});
    }
  }
  return ranges;
}

std::string RecoveredKeyspaceName(uint32_t keyspace) {
  return "recovered-" + std::to_string(keyspace);
}

}  // namespace orrery::recovery
