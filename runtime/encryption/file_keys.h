#pragma once

#include <optional>
#include <string_view>

#include "runtime/base/function_ref.h"
#include "runtime/base/status.h"
#include "runtime/disk.h"
#include "runtime/encryption/cipher.h"

namespace orrery::encryption {

/// The size of the header before the content of an encrypted file. The sizes and offsets that its users see exclude it.
inline constexpr uint64_t kHeaderBytes = kDirectAlignment;
/// A header begins so. Its salt follows, then a check value, then zeros.
inline constexpr std::string_view kHeaderMagic = "ORRERYE1";

/// Of a file that takes `stored_bytes` on the disk.
constexpr uint64_t ContentBytes(uint64_t stored_bytes) {
  return stored_bytes > kHeaderBytes ? stored_bytes - kHeaderBytes : 0;
}

/// Whether the file at `path` stays as it is in an encrypted directory: the key record, and SYNCED, which is rewritten
/// in place and holds only the lengths of other files.
bool IsPlainFile(std::string_view path);

/// Whether a new file's header must be durable before its content is written, because a recovery may read that file
/// although it was never synced. Only so is a damaged header before content never the work of a crash.
bool NeedsDurableHeader(std::string_view path);

/// Derives the encryption keys of a directory's files. Each is derived from the data key and the salt in the file's
/// header, so files may be renamed and linked. Any thread may call it; nothing suspends.
class FileKeys {
 public:
  FileKeys(const Key& data_key, Entropy entropy) : data_key_(data_key), entropy_(std::move(entropy)) {}

  const Key& data_key() const { return data_key_; }

  struct Header {
    Bytes bytes;  ///< kHeaderBytes.
    Key key;
  };
  Header NewHeader() const;

  /// Fills its argument from the start of a file, and says how far it got.
  using ReadStart = FunctionRef<Result<size_t>(std::span<char>)>;
  /// The key of the file that `read` reads. Nullopt if it has no content, whatever its header is. kCorruption, naming
  /// `path`, if the header is damaged or another directory's; the errors of `read`.
  Result<std::optional<Key>> KeyOf(std::string_view path, ReadStart read) const;

 private:
  Bytes HeaderStart(ByteView salt) const;

  const Key data_key_;
  const Entropy entropy_;
};

}  // namespace orrery::encryption
