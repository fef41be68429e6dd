#pragma once

#include <map>

#include "cli/redis_import/connection.h"

/// Copies and compares batches of keys. These functions block; an error means that a server cannot be used.
namespace orrery::redis_import {

/// What is wrong, by key.
using Findings = std::map<Bytes, std::string>;

/// Replaces the keys in the target. Returns those that could not be copied, of which no part is left there.
Result<Findings> CopyKeys(Connection& source, Connection& target, const std::vector<Bytes>& keys);
/// Returns the keys that differ. One that the source does not have is no difference.
Result<Findings> CompareKeys(Connection& source, Connection& target, const std::vector<Bytes>& keys);

}  // namespace orrery::redis_import
