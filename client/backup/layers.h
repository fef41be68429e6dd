#pragma once

#include "client/backup/manifest.h"

/// Operations on blocks of rows in key order (api/backup_rows.h). Pure. All fail with kCorruption on a malformed block.
namespace orrery::backup {

/// Returns `base` with the puts and deletions of `layer` applied. The result has no deletions.
Result<Bytes> ApplyLayer(ByteView base, ByteView layer);
/// The layer that turns `before` into `after`.
Result<Bytes> Difference(ByteView before, ByteView after);
/// Returns a Segment that describes `rows`, with no layers yet. Also fails with kCorruption if keys are out of order,
/// outside `range`, or deleted.
Result<Segment> Summarize(const KeySpan& range, ByteView rows);

}  // namespace orrery::backup
