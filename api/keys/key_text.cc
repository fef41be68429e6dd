#include "api/keys/key_text.h"

#include <fmt/core.h>

#include "api/keys/keys.h"
#include "runtime/base/hex.h"

namespace orrery {

bool IsModeBorder(ByteView border) {
  return border == Memcomparable(Bytes(1, static_cast<char>(KeyMode::kTransactional)));
}

std::string BorderText(ByteView border) {
  if (IsModeBorder(border)) return "txn";
  const Result<RowKeyParts> parts = ParseRowKey(border);
  if (!parts.ok()) return border.empty() ? "" : "0x" + Hex(border);
  const std::string keyspace = parts->keyspace.id == 0 ? "" : fmt::format(" (keyspace {})", parts->keyspace.id);
  return (parts->mode == KeyMode::kRaw ? "raw " : "txn ") + Printable(parts->user_key, 32) + keyspace;
}

}  // namespace orrery
