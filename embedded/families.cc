#include "embedded/families.h"

#include <utility>

#include "api/keys/keys.h"
#include "embedded/layout.h"

namespace orrery::embedded {
namespace {

constexpr char kPlainTag = 'k';
constexpr char kVersionedTag = 'v';
constexpr char kPutTag = 1;

Bytes TaggedPrefix(ByteView family, char tag) {
  return Bytes(kReservedPrefix) + Bytes(family) + '\0' + tag;
}

/// Hides a prefix of the keys that it walks, or else steps over the reserved ones.
class FamilyWalk final : public EngineIterator {
 public:
  FamilyWalk(std::unique_ptr<EngineIterator> rows, Bytes prefix, std::function<bool()> is_reserved)
      : rows_(std::move(rows)), prefix_(std::move(prefix)), is_reserved_(std::move(is_reserved)) {}

  void SeekToFirst() override {
    rows_->SeekToFirst();
    Settle(true);
  }
  void SeekToLast() override {
    rows_->SeekToLast();
    Settle(false);
  }
  void Seek(ByteView key) override {
    rows_->Seek(prefix_ + Bytes(key));
    Settle(true);
  }
  void SeekForPrev(ByteView key) override {
    rows_->SeekForPrev(prefix_ + Bytes(key));
    Settle(false);
  }
  void Next() override {
    rows_->Next();
    Settle(true);
  }
  void Prev() override {
    rows_->Prev();
    Settle(false);
  }
  bool Valid() const override { return rows_->Valid(); }
  ByteView key() const override { return rows_->key().substr(prefix_.size()); }
  ByteView value() const override { return rows_->value(); }
  Status status() const override { return rows_->status(); }

 private:
  void Settle(bool forward) {
    if (!prefix_.empty() || !rows_->Valid() || !rows_->key().starts_with(kReservedPrefix) || !is_reserved_()) return;
    if (forward) return rows_->Seek(BoundsOfPrefix(kReservedPrefix).end);
    rows_->SeekForPrev(kReservedPrefix);
    if (rows_->Valid() && rows_->key() == kReservedPrefix) rows_->Prev();
  }

  std::unique_ptr<EngineIterator> rows_;
  const Bytes prefix_;
  const std::function<bool()> is_reserved_;
};

}  // namespace

Status ValidateFamilyName(ByteView name) {
  if (!name.empty() && name.size() <= kFamilyNameBytesMax && name.find('\0') == ByteView::npos) return Status::Ok();
  return {StatusCode::kInvalidArgument, "the name of a column family has 1 to " + std::to_string(kFamilyNameBytesMax) +
                                            " bytes, none of them zero, unlike \"" + Printable(name) + "\""};
}

Bytes FamilyPrefix(ByteView family) {
  return family.empty() ? Bytes() : TaggedPrefix(family, kPlainTag);
}

Bounds BoundsOfPrefix(ByteView prefix) {
  Bytes end(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  ORRERY_ASSERT(!end.empty());
  end.back() = static_cast<char>(static_cast<uint8_t>(end.back()) + 1);
  return {.begin = Bytes(prefix), .end = std::move(end)};
}

Bounds StoredBounds(ByteView family, const Bounds& bounds) {
  if (family.empty()) return bounds;
  const Bytes prefix = FamilyPrefix(family);
  return {.begin = prefix + bounds.begin, .end = bounds.end.empty() ? BoundsOfPrefix(prefix).end : prefix + bounds.end};
}

std::unique_ptr<EngineIterator> InFamily(std::unique_ptr<EngineIterator> rows, ByteView family,
                                         std::function<bool()> is_reserved) {
  return std::make_unique<FamilyWalk>(std::move(rows), FamilyPrefix(family), std::move(is_reserved));
}

Result<std::vector<std::string>> ListFamilies(EngineIterator& rows) {
  std::vector<std::string> names;
  for (rows.Seek(Bytes(kReservedPrefix) + '\1'); rows.Valid();
       rows.Seek(Bytes(kReservedPrefix) + names.back() + '\1')) {
    const ByteView rest = rows.key().substr(kReservedPrefix.size());
    names.emplace_back(rest.substr(0, rest.find('\0')));
  }
  ORRERY_RETURN_IF_ERROR(rows.status());
  return names;
}

std::optional<FamilyKey> ParseFamilyKey(ByteView stored) {
  if (!stored.starts_with(kReservedPrefix)) return FamilyKey{.family = {}, .key = stored};
  stored.remove_prefix(kReservedPrefix.size());
  const size_t end = stored.find('\0');
  if (end == ByteView::npos || !stored.substr(end + 1).starts_with(kPlainTag)) return std::nullopt;
  return FamilyKey{.family = stored.substr(0, end), .key = stored.substr(end + 2)};
}

Result<bool> HasReservedMark(EngineReader& reader) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> stored, reader.Get(ColumnFamily::kData, kReservedPrefix));
  if (!stored) return false;
  ORRERY_ASSIGN_OR_RETURN(const Row row, DecodeRow(*stored));
  return row.value == kReservedMark;
}

Bytes VersionedKey(ByteView family, ByteView key, uint64_t version) {
  return TaggedPrefix(family, kVersionedTag) + VersionKey(key, Timestamp(version));
}

Bytes VersionedValue(std::optional<ByteView> value) {
  return value ? kPutTag + Bytes(*value) : Bytes(1, '\0');
}

Bounds VersionedBounds(ByteView family, const Bounds& bounds) {
  const Bytes prefix = TaggedPrefix(family, kVersionedTag);
  return {.begin = prefix + Memcomparable(bounds.begin),
          .end = bounds.end.empty() ? BoundsOfPrefix(prefix).end : prefix + Memcomparable(bounds.end)};
}

void VersionedWalk::SeekToFirst() {
  rows_->SeekToFirst();
  status_ = Settle(true);
}

void VersionedWalk::SeekToLast() {
  rows_->SeekToLast();
  status_ = Settle(false);
}

void VersionedWalk::Seek(ByteView key) {
  rows_->Seek(VersionedKey(family_, key, at_));
  status_ = Settle(true);
}

void VersionedWalk::SeekForPrev(ByteView key) {
  rows_->SeekForPrev(VersionedKey(family_, key, 0));
  status_ = Settle(false);
}

void VersionedWalk::Prev() {
  PlaceBefore(key_);
  status_ = Settle(false);
}

void VersionedWalk::PlaceBefore(const Bytes& key) {
  rows_->SeekForPrev(TaggedPrefix(family_, kVersionedTag) + Memcomparable(key));
}

Status VersionedWalk::Settle(bool forward) {
  const size_t prefix_bytes = TaggedPrefix(family_, kVersionedTag).size();
  while (rows_->Valid()) {
    ORRERY_ASSIGN_OR_RETURN(VersionKeyParts met, ParseVersionKey(rows_->key().substr(prefix_bytes)));
    key_ = std::move(met.key);
    rows_->Seek(VersionedKey(family_, key_, at_));
    ORRERY_RETURN_IF_ERROR(rows_->status());
    if (rows_->Valid()) {
      ORRERY_ASSIGN_OR_RETURN(const VersionKeyParts found, ParseVersionKey(rows_->key().substr(prefix_bytes)));
      version_ = found.until.value();
      if (found.key == key_ && rows_->value().starts_with(kPutTag)) break;
    }
    forward ? rows_->Seek(VersionedKey(family_, key_ + '\0', at_)) : PlaceBefore(key_);
  }
  return Status::Ok();
}

}  // namespace orrery::embedded
