#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "embedded/rows.h"

/// Column families, and values at versions that the application chooses. Both are ordinary rows whose keys begin with
/// kReservedPrefix, so transactions, history, TTLs and backups need not know them. Stored: frozen by golden tests.
///
///   key                                                   value
///   reserved                                              kReservedMark: the prefix is in use
///   reserved name 0x00 'k' key                            of a named family
///   reserved name 0x00 'v' memcomparable key ~version:u64 0x00: a deletion; 0x01 value. The default family has no name
///
/// In a database without the mark, keys with the prefix are the application's own. Functions that take a reader or an
/// iterator suspend if that does.
namespace orrery::embedded {

inline constexpr ByteView kReservedPrefix = "\xfe\x8d\x1b\xc7\x52\xe9\x04\xb6\x7a\x93\x3f\x60";
inline constexpr ByteView kReservedMark = "column families and versions of Orrery, layout 1";
/// The format of a directory that has the mark. Releases that do not know it refuse the directory.
inline constexpr uint32_t kReservedFormat = 3;
inline constexpr size_t kFamilyNameBytesMax = 64;

/// kInvalidArgument unless it has 1 to kFamilyNameBytesMax bytes, none of them zero.
Status ValidateFamilyName(ByteView name);

/// What the stored keys of a family's keys begin with: nothing for the default family, whose name is empty.
Bytes FamilyPrefix(ByteView family);
/// The keys that begin with `prefix`, which has a byte other than 0xff.
Bounds BoundsOfPrefix(ByteView prefix);
/// The stored keys of a family's keys within `bounds`.
Bounds StoredBounds(ByteView family, const Bounds& bounds);
/// Makes a walk of StoredBounds show the family's keys. `is_reserved` says whether the database has the mark by now.
std::unique_ptr<EngineIterator> InFamily(std::unique_ptr<EngineIterator> rows, ByteView family,
                                         std::function<bool()> is_reserved);
/// The named families that have rows, in order. `rows` walks BoundsOfPrefix(kReservedPrefix).
Result<std::vector<std::string>> ListFamilies(EngineIterator& rows);

/// The column family and user key of a stored key, in a database that has kReservedMark. Both views point into the
/// stored key.
struct FamilyKey {
  ByteView family;
  ByteView key;
};
/// nullopt: it is the mark, or a version's.
std::optional<FamilyKey> ParseFamilyKey(ByteView stored);

/// Whether `reader` finds the mark.
Result<bool> HasReservedMark(EngineReader& reader);

/// The stored key and value of `key` at `version`. nullopt is a deletion.
Bytes VersionedKey(ByteView family, ByteView key, uint64_t version);
Bytes VersionedValue(std::optional<ByteView> value);
/// The stored keys of all versions of the keys within `bounds`.
Bounds VersionedBounds(ByteView family, const Bounds& bounds);

/// An iterator over the rows within VersionedBounds. For each key it shows the value with the highest version up to
/// `version`, unless that is a deletion. kCorruption: a row is malformed.
class VersionedWalk final : public EngineIterator {
 public:
  VersionedWalk(std::unique_ptr<EngineIterator> rows, ByteView family, uint64_t version)
      : rows_(std::move(rows)), family_(family), at_(version) {}

  void SeekToFirst() override;
  void SeekToLast() override;
  void Seek(ByteView key) override;
  void SeekForPrev(ByteView key) override;
  void Next() override { Seek(key_ + '\0'); }
  void Prev() override;
  bool Valid() const override { return status_.ok() && rows_->Valid(); }
  ByteView key() const override { return key_; }
  ByteView value() const override { return rows_->value().substr(1); }
  Status status() const override { return status_.ok() ? rows_->status() : status_; }
  /// Of the value. Requires: Valid().
  uint64_t version() const { return version_; }

 private:
  /// From any row of a key on, to the first key in that direction that has a value.
  Status Settle(bool forward);
  void PlaceBefore(const Bytes& key);

  std::unique_ptr<EngineIterator> rows_;
  const Bytes family_;
  const uint64_t at_;
  Bytes key_;
  uint64_t version_ = 0;
  Status status_;
};

}  // namespace orrery::embedded
