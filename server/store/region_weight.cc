#include "server/store/region_weight.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "api/keys/keys.h"

namespace orrery {
namespace {

/// A border is looked for whenever so large a part of what was read lies behind the last one.
constexpr uint64_t kPart = 64;

struct Piece {
  Bytes end;  ///< Where its next key begins.
  uint64_t bytes = 0;
};

/// The key of a row without its version: where all versions of it begin.
Result<ByteView> BeginOfKey(ByteView row_key) {
  ORRERY_ASSIGN_OR_RETURN(const RowKeyParts parts, ParseRowKey(row_key));
  row_key.remove_suffix(parts.rest.size());
  return row_key;
}

/// Cuts the rows of a family into pieces that part no key; what is behind the last is in none.
Status AddPieces(const RegionSnapshot& snapshot, ColumnFamily family, RegionWeight& weight,
                 std::vector<Piece>& pieces) {
  const std::unique_ptr<EngineIterator> row = snapshot.Scan(family, "", "");
  uint64_t bytes = 0;
  Bytes present;  // The key in which the piece became large enough; empty: it has not.
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    if (bytes * kPart >= weight.bytes) {
      ORRERY_ASSIGN_OR_RETURN(const ByteView key, BeginOfKey(row->key()));
      if (!present.empty() && key != present) {
        pieces.push_back({.end = Bytes(key), .bytes = std::exchange(bytes, 0)});
        present.clear();
      } else if (present.empty()) {
        present = key;
      }
    }
    const uint64_t size = row->key().size() + row->value().size();
    bytes += size;
    weight.bytes += size;
  }
  return row->status();
}

}  // namespace

Result<RegionWeight> WeighRegion(const RegionSnapshot& snapshot) {
  RegionWeight weight;
  std::vector<Piece> pieces;
  for (const ColumnFamily family : {ColumnFamily::kData, ColumnFamily::kWrite}) {
    ORRERY_RETURN_IF_ERROR(AddPieces(snapshot, family, weight, pieces));
  }
  std::sort(pieces.begin(), pieces.end(), [](const Piece& a, const Piece& b) { return a.end < b.end; });
  uint64_t before = 0;
  uint64_t least = weight.bytes;  // How much the parts differ.
  for (const Piece& piece : pieces) {
    before += piece.bytes;
    const uint64_t behind = weight.bytes - before;
    const uint64_t difference = before > behind ? before - behind : behind - before;
    if (difference >= least) continue;
    least = difference;
    weight.middle = piece.end;
  }
  return weight;
}

}  // namespace orrery
