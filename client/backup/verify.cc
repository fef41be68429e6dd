#include "client/backup/verify.h"

namespace orrery::backup {

BackupSizes SizesOf(const Manifest& manifest) {
  BackupSizes sizes;
  for (const Segment& segment : manifest.segments) {
    sizes.rows += segment.rows;
    sizes.bytes += segment.bytes;
    for (const Chunk& chunk : segment.layers) sizes.added_bytes += chunk.backup == manifest.id ? chunk.stored_bytes : 0;
  }
  return sizes;
}

Status VerifyBackup(Runtime& runtime, Repository& repository, const Manifest& manifest, const JobOptions& options) {
  ORRERY_RETURN_IF_ERROR(OffLoop(runtime, [&] { return repository.CheckPresent(manifest); }));
  Pace pace(runtime, options, "verifying", SizesOf(manifest).bytes);
  return ForEachIndex(runtime, manifest.segments.size(), options.concurrency, [&](size_t index) {
    const Segment& segment = manifest.segments[index];
    ORRERY_RETURN_IF_ERROR(OffLoop(runtime, [&] { return repository.ReadSegment(segment).status(); }));
    return pace.Moved(segment.bytes);
  });
}

}  // namespace orrery::backup
