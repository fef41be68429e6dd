#include "client/backup/encrypted_store.h"

#include <fmt/core.h>

#include <algorithm>
#include <mutex>
#include <optional>

#include "runtime/base/hex.h"

namespace orrery::backup {
namespace {

using encryption::Key;
using encryption::kKeyRecordName;

constexpr std::string_view kObjectMagic = "ORRERYO1";
/// More than any manifest has.
constexpr size_t kProbedBytesMax = size_t{2} << 30;
constexpr size_t kAddedBytes = kObjectMagic.size() + Key::kSealBytes;

/// A digest in a name would confirm a guess of the content. Encrypts or decrypts each run of 32 hexadecimal digits.
std::string WithDigestsPermuted(std::string_view name, const Key& data_key, bool forward) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  constexpr size_t kDigestDigits = 2 * Key::kBlockBytes;
  std::string changed(name);
  for (size_t begin = name.find_first_of(kDigits); begin != std::string_view::npos;) {
    const size_t end = std::min(name.find_first_not_of(kDigits, begin), name.size());
    if (end - begin == kDigestDigits) {
      const Bytes digest = FromHex(name.substr(begin, kDigestDigits)).value_or("");
      changed.replace(begin, kDigestDigits, Hex(data_key.Derive("names").Permute(digest, forward)));
    }
    begin = name.find_first_of(kDigits, end);
  }
  return changed;
}

class EncryptedStore final : public ObjectStore {
 public:
  EncryptedStore(std::unique_ptr<ObjectStore> below, encryption::Options options, std::optional<Key> key)
      : below_(std::move(below)), options_(std::move(options)), key_(std::move(key)) {}

  Status Put(std::string_view name, ByteView content) override {
    ORRERY_ASSIGN_OR_RETURN(const Key key, DataKey(true));
    const std::string stored_name = WithDigestsPermuted(name, key, true);
    ORRERY_RETURN_IF_ERROR(below_->Put(stored_name, Bytes(kObjectMagic) + key.Seal(content, name, options_.entropy)));
    // Chunks count only through what is written after them.
    Status readable = name.starts_with("data/") ? Status::Ok() : CheckRecordIsOf(key, name);
    if (readable.code() == StatusCode::kCorruption) below_->Remove(stored_name).IgnoreError();
    return readable;
  }

  Result<Bytes> Get(std::string_view name, size_t bytes_max) override {
    ORRERY_ASSIGN_OR_RETURN(const Key key, DataKey(false));
    const std::string stored_name = WithDigestsPermuted(name, key, true);
    ORRERY_ASSIGN_OR_RETURN(const Bytes stored, below_->Get(stored_name, std::max(bytes_max, bytes_max + kAddedBytes)));
    if (stored.starts_with(kObjectMagic)) {
      std::optional<Bytes> content = key.Unseal(ByteView(stored).substr(kObjectMagic.size()), name);
      if (content) return *std::move(content);
    }
    return Status(StatusCode::kCorruption, stored_name + " is damaged, or was not written with this location's key");
  }

  Result<std::vector<ObjectInfo>> List(std::string_view folder) override {
    ORRERY_ASSIGN_OR_RETURN(std::vector<ObjectInfo> objects, below_->List(folder));
    std::erase_if(objects, [](const ObjectInfo& object) { return object.name == kKeyRecordName; });
    if (objects.empty()) return objects;
    ORRERY_ASSIGN_OR_RETURN(const Key key, DataKey(false));
    for (ObjectInfo& object : objects) {
      object.name = WithDigestsPermuted(object.name, key, false);
      object.size_bytes -= std::min<uint64_t>(object.size_bytes, kAddedBytes);
    }
    std::ranges::sort(objects, {}, &ObjectInfo::name);
    return objects;
  }

  Status Remove(std::string_view name) override {
    const Result<Key> key = DataKey(false);
    if (!key.ok()) return key.code() == StatusCode::kNotFound ? Status::Ok() : key.status();
    return below_->Remove(WithDigestsPermuted(name, *key, true));
  }

  std::string Describe() const override { return below_->Describe(); }
  bool is_encrypted() const override { return true; }

 private:
  /// Another writer may have created the record since this store was opened. kNotFound: there is none, and so no
  /// object.
  Result<Key> DataKey(bool creates) {
    const std::lock_guard lock(mutex_);
    if (key_) return *key_;
    Result<Bytes> record = ReadKeyRecord(*below_);
    if (record.code() == StatusCode::kNotFound && creates) {
      record = encryption::WrapDataKey(Key(encryption::Draw(options_.entropy, Key::kBytes)), options_);
      ORRERY_RETURN_IF_ERROR(below_->Put(kKeyRecordName, *record));
    }
    ORRERY_RETURN_IF_ERROR(record.status());
    ORRERY_ASSIGN_OR_RETURN(const Key key, encryption::UnwrapDataKey(*record, options_));
    return key_.emplace(key);
  }

  /// The location may have been emptied or replaced meanwhile, and nobody could read what is written now.
  /// Each finished backup writes the record again, so that it outlives the backup where objects are removed by age.
  Status CheckRecordIsOf(const Key& key, std::string_view written) {
    const Result<Bytes> record = ReadKeyRecord(*below_);
    if (record.code() != StatusCode::kNotFound) {
      ORRERY_RETURN_IF_ERROR(record.status());
      ORRERY_ASSIGN_OR_RETURN(const encryption::KeyIds ids, encryption::ReadKeyIds(*record));
      if (ids.data == key.Id()) {
        return written.starts_with("manifests/") ? below_->Put(kKeyRecordName, *record) : Status::Ok();
      }
    }
    return {StatusCode::kCorruption, fmt::format("{} of {} is gone or was replaced", kKeyRecordName, Describe())};
  }

  const std::unique_ptr<ObjectStore> below_;
  const encryption::Options options_;
  std::mutex mutex_;
  std::optional<Key> key_;  ///< Guarded by mutex_.
};

/// Of a location without a key record. kCorruption if its oldest backup is encrypted.
Result<bool> HasPlainBackups(ObjectStore& store) {
  Status unreadable;
  for (const char* const folder : {"manifests", "unfinished"}) {
    ORRERY_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> objects, store.List(folder));
    for (const ObjectInfo& object : objects) {
      const Result<Bytes> content = store.Get(object.name, kProbedBytesMax);
      if (content.code() == StatusCode::kNotFound) continue;  // It was removed after the listing.
      if (!content.ok()) {
        if (unreadable.ok()) unreadable = content.status();
        continue;
      }
      if (!content->starts_with(kObjectMagic)) return true;
      return Status(StatusCode::kCorruption, fmt::format("{} is encrypted, but the file {} with its key is missing",
                                                         store.Describe(), kKeyRecordName));
    }
  }
  ORRERY_RETURN_IF_ERROR(unreadable);
  return false;
}

}  // namespace

Result<Bytes> ReadKeyRecord(ObjectStore& store) {
  Result<Bytes> record = store.Get(kKeyRecordName, encryption::kKeyRecordBytesMax);
  if (record.code() == StatusCode::kTooLarge) return encryption::ReadKeyIds("").status();
  return record;
}

Result<std::unique_ptr<ObjectStore>> UnlockStore(std::unique_ptr<ObjectStore> below,
                                                 const encryption::Options& options) {
  std::optional<Key> key;
  const Result<Bytes> record = ReadKeyRecord(*below);
  if (record.code() != StatusCode::kNotFound) {
    const Result<Key> unwrapped = record.ok() ? encryption::UnwrapDataKey(*record, options) : record.status();
    if (!unwrapped.ok()) return unwrapped.status().Wrap(below->Describe());
    key = *unwrapped;
  } else {
    ORRERY_ASSIGN_OR_RETURN(const bool is_plain, HasPlainBackups(*below));
    if (options.master_keys.empty() || (is_plain && options.allows_plain)) return below;
    if (is_plain) {
      return Status(StatusCode::kWrongTarget,
                    below->Describe() + " holds backups without encryption: use a new location");
    }
  }
  return std::unique_ptr<ObjectStore>(std::make_unique<EncryptedStore>(std::move(below), options, std::move(key)));
}

Result<encryption::KeyIds> RotateMasterKey(ObjectStore& store, const encryption::Options& options) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes record, ReadKeyRecord(store));
  ORRERY_ASSIGN_OR_RETURN(const Key key, encryption::UnwrapDataKey(record, options));
  // Also if it has that key already: whoever wrote it may have been killed before it was durable.
  ORRERY_RETURN_IF_ERROR(store.Put(kKeyRecordName, encryption::WrapDataKey(key, options)));
  return encryption::ReadKeyIds(record);
}

}  // namespace orrery::backup
