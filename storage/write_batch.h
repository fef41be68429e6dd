#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/ids.h"
#include "storage/column_family.h"

namespace orrery {

/// Changes that take effect together or not at all. A plain value; order matters (a later change of the same key
/// wins). Never suspends.
///
/// Held as the body of a RocksDB write batch (tag, family, length-prefixed key, value), a format RocksDB has
/// kept since version 3, so that merging is an append and the RocksDB engine hands it on without encoding
/// again. Other engines walk it with ForEach.
class WriteBatch {
 public:
  enum class Kind : uint8_t { kPut, kDelete, kDeleteRange };
  struct Change {
    Kind kind;
    ColumnFamily family;
    ByteView key;    ///< kDeleteRange: the first key that goes.
    ByteView value;  ///< kDeleteRange: the first key that stays.
  };

  /// The payload of a Raft entry that the same engine has stored.
  struct Origin {
    RegionId region;
    LogIndex index;
    ByteView payload;
  };
  /// A value that is a part of an Origin, so that an engine need not log it a second time.
  struct Excerpt {
    size_t at;  ///< In Encoded().
    size_t bytes;
    RegionId region;
    LogIndex index;
    size_t before_end;  ///< It begins so many bytes before the end of the payload.
  };
  static constexpr size_t kExcerptBytesMin = 256;
  /// Before the first change in Encoded(): a sequence number (8, zero) and the count (4).
  static constexpr size_t kHeaderBytes = 12;

  WriteBatch();

  void Put(ColumnFamily family, ByteView key, ByteView value) { Put(family, key, {}, value); }
  /// The value is `head`, then `tail`.
  void Put(ColumnFamily family, ByteView key, ByteView head, ByteView tail);
  void Delete(ColumnFamily family, ByteView key);
  /// Removes every key in [begin, end) that is there when the batch is applied. In a replicated family this *drops* the
  /// range: its rows vanish at once, their space returns later, and until then no row can be put there. In another
  /// family, or if the batch also puts rows into the range, it costs as much as deleting the keys one by one, on the
  /// loop. Requires: begin <= end.
  void DeleteRange(ColumnFamily family, ByteView begin, ByteView end);
  void Add(const Change& change);
  /// Until the next call, values that are put as views into `origins` become excerpts. They are borrowed until then.
  void SetOrigins(std::span<const Origin> origins) { origins_ = origins; }
  /// Adds all changes of `other` behind those of this batch.
  void Append(const WriteBatch& other);
  /// Adds `count` whole changes as they lie in the Encoded() of another batch. Requires: none deletes a range.
  void AppendEncoded(ByteView changes, uint32_t count);
  void Clear();

  bool empty() const { return count_ == 0; }
  uint32_t count() const { return count_; }
  bool has_ranges() const { return has_ranges_; }
  /// Ascending.
  const std::vector<Excerpt>& excerpts() const { return excerpts_; }
  /// Bytes it takes in the write-ahead log.
  size_t size_bytes() const { return rep_.size(); }

  /// Views die with the next change of the batch.
  void ForEach(FunctionRef<void(const Change&)> visit) const;

  /// The bytes, with the count filled in; for the engine and for the stored form of a pending import.
  const Bytes& Encoded() const;
  /// kCorruption unless `bytes` is what Encoded() gives.
  static Result<WriteBatch> Decode(ByteView bytes);

 private:
  mutable Bytes rep_;
  std::span<const Origin> origins_;
  std::vector<Excerpt> excerpts_;
  uint32_t count_ = 0;
  bool has_ranges_ = false;
};

}  // namespace orrery
