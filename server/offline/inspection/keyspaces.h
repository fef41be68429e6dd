#pragma once

#include <map>
#include <string>

#include "api/keys/keys.h"
#include "storage/engine.h"

namespace orrery::inspect {

/// What one store knows about a keyspace: its name, and which kinds of rows it holds.
struct KeyspaceUse {
  std::string name;  ///< Empty if the store does not know it: only the placement driver keeps names.
  bool has_raw_rows = false;
  bool has_txn_rows = false;
};

/// By number: the keyspaces of which a store has rows or names. kCorruption, and the engine's errors.
Result<std::map<uint32_t, KeyspaceUse>> ListKeyspaces(EngineReader& engine);

/// A word of digits is a number, and any other a name. kInvalidArgument: the number is too large. kNotFound: the store
/// does not know the name.
Result<Keyspace> FindKeyspace(EngineReader& engine, const std::string& word);

}  // namespace orrery::inspect
