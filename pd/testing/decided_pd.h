#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "pd/decisions.h"
#include "runtime/base/assert.h"

namespace orrery {

/// The state of a placement driver whose decisions are applied at once, for tests of those decisions.
struct DecidedPd {
  static constexpr ClusterId kCluster{7};

  static StoreLife Life(uint64_t store, uint64_t incarnation = 1) { return {StoreId(store), Incarnation(incarnation)}; }

  /// A cluster of version 1 with three replicas, and the stores 1 to `stores` at the addresses "1", "2" and so on.
  explicit DecidedPd(uint64_t stores) {
    ORRERY_ASSERT(Do(DecideInitialise(state, kCluster, 3)).ok());
    for (uint64_t id = 1; id <= stores; ++id) {
      const Registration store{.cluster = kCluster, .life = Life(id), .address = std::to_string(id)};
      ORRERY_ASSERT(Do(DecideRegister(state, store, {})).ok());
    }
  }

  /// Applies the command, after it has passed through bytes as in the log. Returns the decision's error.
  Status Do(const Result<PdCommand>& decided) {
    if (!decided.ok() || decided->records.empty()) return decided.status();
    const PdCommand command = DecodePdCommand(EncodePdCommand(decided.value())).value();
    ORRERY_ASSERT(state.Apply(LogIndex(++index), command, [](ByteView, std::optional<ByteView>) {}) == StatusCode::kOk);
    return Status::Ok();
  }
  void Record(std::vector<PdRecord> records) {
    ORRERY_ASSERT(Do(PdCommand{.decided_on = state.decided_at(), .records = std::move(records)}).ok());
  }

  PdState state;
  uint64_t index = 0;
};

}  // namespace orrery
