#pragma once

#include <string>

#include "runtime/base/bytes.h"

/// Formats keys and values for traces. Any bytes are accepted; the results are printable ASCII.
namespace orrery::faults {

/// `key "account/000007"`, and ` keyspace_id=5` outside the default keyspace. `row_key` is as in api/keys/keys.h.
std::string TracedKey(ByteView row_key);
/// A region's border: "txn:a", "raw@5:a" in keyspace 5, `unbounded` if it is empty, its bytes if it is no row key.
std::string TracedBorder(ByteView border, std::string_view unbounded);
/// The number or list of a workload's value (workloads/values.h), else the value's first bytes in quotes.
std::string TracedValue(ByteView value);

}  // namespace orrery::faults
