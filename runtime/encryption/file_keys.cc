#include "runtime/encryption/file_keys.h"

#include "runtime/encryption/master_keys.h"

namespace orrery::encryption {
namespace {

constexpr size_t kCheckBytes = 16;

}  // namespace

bool IsPlainFile(std::string_view path) {
  return path.starts_with(kKeyRecordName) || path.ends_with("/SYNCED");
}

bool NeedsDurableHeader(std::string_view path) {
  return !path.ends_with(".sst") && !path.ends_with(".blob") && !path.ends_with("tmp");
}

Bytes FileKeys::HeaderStart(ByteView salt) const {
  Bytes start;
  Encoder(start).Raw(kHeaderMagic).Raw(salt).Raw(data_key_.Derive("check", salt).bytes().substr(0, kCheckBytes));
  return start;
}

FileKeys::Header FileKeys::NewHeader() const {
  const Bytes salt = Draw(entropy_, Key::kSaltBytes);
  Header header{.bytes = HeaderStart(salt), .key = data_key_.Derive("file", salt)};
  header.bytes.resize(kHeaderBytes, '\0');
  return header;
}

Result<std::optional<Key>> FileKeys::KeyOf(std::string_view path, ReadStart read) const {
  Bytes start(kHeaderBytes + 1, '\0');
  ORRERY_ASSIGN_OR_RETURN(const size_t got, read(start));
  if (got <= kHeaderBytes) return std::optional<Key>();
  const ByteView salt = ByteView(start).substr(kHeaderMagic.size(), Key::kSaltBytes);
  if (start.starts_with(HeaderStart(salt))) return std::optional(data_key_.Derive("file", salt));
  return Status(StatusCode::kCorruption,
                std::string(path) + ": its encryption header is damaged, or the file is from another directory");
}

}  // namespace orrery::encryption
