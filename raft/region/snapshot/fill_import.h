#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"
#include "runtime/base/key_span.h"
#include "runtime/base/status.h"
#include "storage/engine.h"

namespace orrery {

class Store;

/// The number of column families that a fill writes (FilledRows in raft/region/fill.h).
inline constexpr size_t kFillFamilies = 2;

/// Stages the chunks of a fill for one replica, and has the replica import them when the last one arrives. The rows of
/// the two families arrive mixed, so each family has an import of its own. Chunks are sent between stores:
///
///   chunk := snapshot chunk, position of its family in FilledRows:u8
///          | entry after which to import:varint, kFillFamilies:u8                 the last chunk
class FillImport final : public RangeImport {
 public:
  /// `name` must be unique among the store's imports. `store` must outlive the result. Fails as Engine::BeginImport
  /// does. Suspends.
  static Result<std::unique_ptr<RangeImport>> Begin(Store& store, RegionId region, const KeySpan& keys, uint64_t name);
  FillImport(Store& store, RegionId region, KeySpan keys);

  static Bytes RowsChunk(size_t family, Bytes snapshot_chunk);
  static Bytes LastChunk(LogIndex after);
  /// The inverse of LastChunk. Fails with kCorruption.
  static Result<LogIndex> DecodeLastChunk(ByteView chunk);

  /// The last chunk returns once the replica has the rows durably. It fails with kConflict if the replica cannot import
  /// them after that entry. Suspends.
  Status AddChunk(ByteView chunk) override;
  uint64_t chunks() const override { return chunks_; }
  bool complete() const override { return complete_; }
  /// Must not be called, because the last chunk finishes the import.
  Status Finish(const WriteBatch& final_batch) override;

 private:
  Status ImportAfter(LogIndex after);

  Store& store_;
  RegionId region_;
  KeySpan keys_;
  std::array<std::shared_ptr<RangeImport>, kFillFamilies> families_;
  uint64_t chunks_ = 0;
  bool complete_ = false;
};

}  // namespace orrery
