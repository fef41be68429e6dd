#pragma once

#include "client/backup/manifest.h"

/// Operations on blocks of rows in key order (api/backup_rows.h). Pure. kCorruption: a block is malformed.
namespace orrery::backup {

/// `base` with the puts and deletions of `layer`. The result has no deletions.
Result<Bytes> ApplyLayer(ByteView base, ByteView layer);
/// The layer that turns `before` into `after`.
Result<Bytes> Difference(ByteView before, ByteView after);
/// The segment of these rows, without layers. Also kCorruption if keys are out of order, outside of `range`, or
/// deleted.
Result<Segment> Summarize(const KeySpan& range, ByteView rows);

}  // namespace orrery::backup
