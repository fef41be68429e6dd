#include "client/backup/layers.h"

#include "api/backup_rows.h"

namespace orrery::backup {
namespace {

/// Calls `visit(left row or null, right row or null)` for each key of either block.
template <class Visit>
Status JoinBlocks(ByteView left_block, ByteView right_block, Visit visit) {
  BackupRowReader lefts(left_block);
  BackupRowReader rights(right_block);
  std::optional<BackupRow> left = lefts.Next();
  std::optional<BackupRow> right = rights.Next();
  while (left || right) {
    const bool takes_left = left && (!right || left->key <= right->key);
    const bool takes_right = right && (!left || right->key <= left->key);
    visit(takes_left ? &*left : nullptr, takes_right ? &*right : nullptr);
    if (takes_left) left = lefts.Next();
    if (takes_right) right = rights.Next();
  }
  ORRERY_RETURN_IF_ERROR(lefts.status());
  return rights.status();
}

}  // namespace

Result<Bytes> ApplyLayer(ByteView base, ByteView layer) {
  Bytes rows;
  rows.reserve(base.size() + layer.size());
  ORRERY_RETURN_IF_ERROR(JoinBlocks(base, layer, [&rows](const BackupRow* below, const BackupRow* above) {
    const BackupRow* const row = above != nullptr ? above : below;
    if (row != nullptr && row->value) AppendBackupRow(*row, rows);
  }));
  return rows;
}

Result<Bytes> Difference(ByteView before, ByteView after) {
  Bytes layer;
  ORRERY_RETURN_IF_ERROR(JoinBlocks(before, after, [&layer](const BackupRow* was, const BackupRow* is) {
    if (is != nullptr && (was == nullptr || *was != *is)) AppendBackupRow(*is, layer);
    if (is == nullptr && was != nullptr) AppendBackupRow({.key = was->key, .value = std::nullopt}, layer);
  }));
  return layer;
}

Result<Segment> Summarize(const KeySpan& range, ByteView rows) {
  Segment segment{.range = range, .bytes = rows.size(), .digest = Digest::Of(rows)};
  BackupRowReader reader(rows);
  ByteView last;
  while (const std::optional<BackupRow> row = reader.Next()) {
    if (!row->value || !range.Contains(row->key) || (segment.rows > 0 && row->key <= last)) {
      return Status(StatusCode::kCorruption,
                    "the row of key " + Printable(row->key) + " has no value, is out of order or is outside its range");
    }
    last = row->key;
    ++segment.rows;
  }
  ORRERY_RETURN_IF_ERROR(reader.status());
  segment.last_key = last;
  return segment;
}

}  // namespace orrery::backup
