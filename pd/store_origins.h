#pragma once

#include <optional>

#include "api/pd/pd_reports.h"
#include "api/pd/store_origin.h"
#include "pd/state/pd_state.h"

/// Keeps listed stores, shards and joined stores from taking each other's ids. The functions are pure.
namespace orrery {

/// Returns kConflict if `store` is a new data directory for a registered id, and its `origin` is not that id's. An id
/// may change its origin at the same address, because that is the same machine, but never to that of a shard. For ids
/// without a recorded origin, as below cluster version 5, the origin is inferred from the labels and the number.
Status CheckOrigin(const PdState& state, const Registration& store, StoreOrigin origin);

/// Returns the record that notes `origin` for a store that registers; nullopt if nothing is to be recorded.
std::optional<ProcessRecord> RecordOrigin(const PdState& state, StoreLife life, StoreOrigin origin);

}  // namespace orrery
