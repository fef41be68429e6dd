#include "runtime/encryption/encrypted_disk.h"

#include <algorithm>
#include <boost/align/aligned_allocator.hpp>
#include <vector>

namespace orrery::encryption {
namespace {

/// The first file of every data directory.
constexpr char kIdentityFile[] = "IDENT";

class EncryptedFile final : public File {
 public:
  EncryptedFile(std::unique_ptr<File> below, std::shared_ptr<const FileKeys> keys, std::string_view path)
      : below_(std::move(below)),
        keys_(std::move(keys)),
        needs_durable_header_(NeedsDurableHeader(path)),
        key_(keys_->KeyOf(path, [this](std::span<char> start) { return below_->ReadAt(0, start); })) {}

  Status header_status() const { return key_.status(); }

  Result<size_t> ReadAt(uint64_t offset, std::span<char> out) override {
    ORRERY_RETURN_IF_ERROR(key_.status());
    const std::optional<Key>& key = *key_;
    if (!key) return size_t{0};
    ORRERY_ASSIGN_OR_RETURN(const size_t got, below_->ReadAt(kHeaderBytes + offset, out));
    key->ApplyKeystream(offset, {out.data(), got}, out.data());
    return got;
  }

  Status WriteAt(uint64_t offset, ByteView data) override {
    ORRERY_ASSIGN_OR_RETURN(const ByteView encrypted, Encrypt(offset, data));
    return below_->WriteAt(kHeaderBytes + offset, encrypted);
  }

  Status WriteDirectlyAt(uint64_t offset, ByteView data) override {
    ORRERY_ASSIGN_OR_RETURN(const ByteView encrypted, Encrypt(offset, data));
    return below_->WriteDirectlyAt(kHeaderBytes + offset, encrypted);
  }

  /// Encrypted zeros would be the keystream of what is written there later.
  Status Reserve(uint64_t offset, ByteView zeros) override {
    ORRERY_RETURN_IF_ERROR(WritingKey().status());
    return below_->Reserve(kHeaderBytes + offset, zeros);
  }

  Status Truncate(uint64_t size_bytes) override {
    if (size_bytes != 0) return {StatusCode::kInvalidArgument, "an encrypted file can be truncated only to 0"};
    ORRERY_RETURN_IF_ERROR(below_->Truncate(0));
    key_ = std::optional<Key>();
    return Status::Ok();
  }

  Status Sync() override { return below_->Sync(); }

  Result<uint64_t> SizeBytes() override {
    ORRERY_ASSIGN_OR_RETURN(const uint64_t stored, below_->SizeBytes());
    return ContentBytes(stored);
  }

 private:
  /// A file without content gets a new header.
  Result<const Key*> WritingKey() {
    ORRERY_RETURN_IF_ERROR(key_.status());
    std::optional<Key>& key = *key_;
    if (key) return &*key;
    const FileKeys::Header header = keys_->NewHeader();
    ORRERY_RETURN_IF_ERROR(below_->WriteAt(0, header.bytes));
    if (needs_durable_header_) ORRERY_RETURN_IF_ERROR(below_->Sync());
    return &key.emplace(header.key);
  }

  /// Valid until the next call.
  Result<ByteView> Encrypt(uint64_t offset, ByteView data) {
    ORRERY_ASSIGN_OR_RETURN(const Key* const key, WritingKey());
    if (buffer_.size() < data.size()) buffer_.assign(data.size(), '\0');
    key->ApplyKeystream(offset, data, buffer_.data());
    return ByteView(buffer_.data(), data.size());
  }

  const std::unique_ptr<File> below_;
  const std::shared_ptr<const FileKeys> keys_;
  const bool needs_durable_header_;
  Result<std::optional<Key>> key_;
  std::vector<char, boost::alignment::aligned_allocator<char, kDirectAlignment>> buffer_;
};

enum class Contents : uint8_t { kNone, kPlain, kEncrypted };

Result<Contents> ContentsOf(Disk& disk) {
  const Result<std::unique_ptr<File>> identity = disk.Open(kIdentityFile, OpenMode::kRead);
  if (identity.code() == StatusCode::kNotFound) return Contents::kNone;
  ORRERY_RETURN_IF_ERROR(identity.status());
  Bytes start(kHeaderMagic.size(), '\0');
  ORRERY_RETURN_IF_ERROR((*identity)->ReadAt(0, start).status());
  return start == kHeaderMagic ? Contents::kEncrypted : Contents::kPlain;
}

}  // namespace

EncryptedDisk::EncryptedDisk(Disk& below, Options options, const Key& data_key, Bytes master_id)
    : below_(below),
      options_(std::move(options)),
      keys_(std::make_shared<FileKeys>(data_key, options_.entropy)),
      master_id_(std::move(master_id)) {}

Result<std::unique_ptr<EncryptedDisk>> EncryptedDisk::Unlock(Disk& below, const Options& options) {
  using Unlocked = std::unique_ptr<EncryptedDisk>;
  const Result<Bytes> record = below.ReadFile(kKeyRecordName, kKeyRecordBytesMax);
  if (record.code() == StatusCode::kTooLarge) return ReadKeyIds("").status();
  if (record.ok()) {
    ORRERY_ASSIGN_OR_RETURN(const Key data_key, UnwrapDataKey(*record, options));
    return Unlocked(new EncryptedDisk(below, options, data_key, ReadKeyIds(*record)->master));
  }
  if (record.code() != StatusCode::kNotFound) return record.status();
  ORRERY_ASSIGN_OR_RETURN(const Contents contents, ContentsOf(below));
  if (contents == Contents::kEncrypted) {
    return Status(StatusCode::kCorruption,
                  std::string("the data is encrypted, but the file ") + kKeyRecordName + " with its key is missing");
  }
  if (options.master_keys.empty() || (contents == Contents::kPlain && options.allows_plain)) return Unlocked();
  if (contents == Contents::kPlain) {
    return Status(StatusCode::kWrongTarget,
                  "a key is given, but the data was created without encryption; docs/operate/encryption.md says how to "
                  "convert it");
  }
  return Unlocked(new EncryptedDisk(below, options, Key(Draw(options.entropy, Key::kBytes)), ""));
}

Status EncryptedDisk::StoreRecord() {
  ORRERY_RETURN_IF_ERROR(below_.WriteFileDurably(kKeyRecordName, WrapDataKey(keys_->data_key(), options_)));
  master_id_ = options_.master_keys.front().Id();
  return Status::Ok();
}

Status EncryptedDisk::Rewrap() {
  const std::lock_guard lock(mutex_);
  if (master_id_.empty()) return Status::Ok();
  // Whoever renamed the record into place may have been killed before the sync.
  return master_id_ == options_.master_keys.front().Id() ? below_.SyncDirectory(".") : StoreRecord();
}

Result<std::unique_ptr<File>> EncryptedDisk::Open(std::string_view path, OpenMode mode) {
  if (mode != OpenMode::kRead) {
    const std::lock_guard lock(mutex_);
    if (master_id_.empty()) ORRERY_RETURN_IF_ERROR(StoreRecord());
  }
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<File> below, below_.Open(path, mode));
  if (IsPlainFile(path)) return below;
  auto file = std::make_unique<EncryptedFile>(std::move(below), keys_, path);
  // A file with a damaged header can still be truncated.
  if (file->header_status().code() != StatusCode::kCorruption) ORRERY_RETURN_IF_ERROR(file->header_status());
  return std::unique_ptr<File>(std::move(file));
}

Status EncryptedDisk::Reuse(std::string_view from, std::string_view to) {
  ORRERY_ASSIGN_OR_RETURN(const bool exists, below_.Exists(from));
  if (exists) {
    // Under the old name, where a crash that tears the header does no harm.
    ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, below_.Open(from, OpenMode::kCreate));
    ORRERY_RETURN_IF_ERROR(file->WriteAt(0, keys_->NewHeader().bytes));
    ORRERY_RETURN_IF_ERROR(file->Sync());
  }
  return below_.Reuse(from, to);
}

Result<std::vector<std::string>> EncryptedDisk::List(std::string_view path) {
  ORRERY_ASSIGN_OR_RETURN(std::vector<std::string> names, below_.List(path));
  if (path == ".") std::erase_if(names, [](const std::string& name) { return name.starts_with(kKeyRecordName); });
  return names;
}

}  // namespace orrery::encryption
