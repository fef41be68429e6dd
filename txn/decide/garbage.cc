#include "txn/decide/garbage.h"

#include <algorithm>

#include "txn/mvcc/version_key.h"

namespace orrery::txn {

void RemoveVersion(ByteView row_key, const Version& version, RowChanges& rows) {
  rows.push_back({.family = ColumnFamily::kWrite, .key = VersionKey(row_key, version.commit), .value = std::nullopt});
  const CommitRecord& record = version.record;
  if (record.kind != CommitKind::kPut || record.value) return;
  rows.push_back({.key = VersionKey(row_key, record.start), .value = std::nullopt});
}

RowChanges DecideGarbage(ByteView row_key, const std::vector<Version>& versions) {
  const auto seen =
      std::find_if(versions.begin(), versions.end(), [](const Version& version) { return version.record.changes(); });
  const bool needed = seen != versions.end() && seen->record.kind == CommitKind::kPut;
  RowChanges rows;
  // The oldest first: a delete goes when there is nothing left that it hides.
  for (auto version = versions.end(); version != versions.begin();) {
    --version;
    if (needed && version == seen) continue;
    RemoveVersion(row_key, *version, rows);
  }
  return rows;
}

}  // namespace orrery::txn
