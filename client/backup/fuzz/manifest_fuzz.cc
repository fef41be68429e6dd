#include "client/backup/change_log.h"
#include "client/backup/layers.h"
#include "client/backup/manifest.h"

// Any bytes as a manifest, with a checksum that fits them, as a block of rows, and as stored changes.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace orrery;
  const ByteView input(reinterpret_cast<const char*>(data), size);
  Bytes sealed(input.substr(0, size < 4 ? 0 : size - 4));
  Encoder(sealed).Fixed32(Crc32c(sealed));
  if (const Result<backup::Manifest> manifest = backup::DecodeManifest(sealed); manifest.ok()) {
    ORRERY_ASSERT(backup::DecodeManifest(EncodeManifest(*manifest)).value() == *manifest);
  }
  if (backup::Summarize({.begin = "", .end = "\xff"}, input).ok()) {
    ORRERY_ASSERT(backup::ApplyLayer(input, backup::Difference(input, "").value()).value().empty());
  }
  if (const Result<backup::Interval> interval = backup::DecodeInterval(input); interval.ok()) {
    ORRERY_ASSERT(backup::DecodeInterval(EncodeInterval(*interval)).value() == *interval);
  }
  backup::DecodeFeedEvents(input).status().IgnoreError();
  return 0;
}
