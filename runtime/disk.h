#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/bytes.h"

namespace orrery {

enum class OpenMode : uint8_t {
  kRead,             ///< kNotFound if missing.
  kCreate,           ///< Read and write; created empty if missing.
  kCreateExclusive,  ///< kAlreadyExists if there.
};

/// Bytes; see File::WriteDirectlyAt.
inline constexpr uint64_t kDirectAlignment = 4096;

/// An open file. Blocking: call it inside an Offload job, or before the node serves. Never suspends.
///
/// Bytes are durable only after Sync() returned ok and, for a new or renamed file, after
/// Disk::SyncDirectory of its folder. After a failed Sync nobody knows which bytes are durable and a
/// later ok Sync proves nothing about them: treat the file as lost.
///
/// Write each offset only once between two calls of Truncate(0) or Disk::Reuse: an encrypted file repeats its keystream
/// otherwise.
class File {
 public:
  virtual ~File() = default;

  /// Reads up to out.size() bytes at `offset`; fewer only at the end of the file.
  virtual Result<size_t> ReadAt(uint64_t offset, std::span<char> out) = 0;
  virtual Status WriteAt(uint64_t offset, ByteView data) = 0;
  /// As WriteAt, but past the page cache if the file system allows, and the offset, size and address are multiples of
  /// kDirectAlignment. It still needs a Sync.
  virtual Status WriteDirectlyAt(uint64_t offset, ByteView data) { return WriteAt(offset, data); }
  /// Allocates room for later writes, by writing `zeros` as WriteDirectlyAt does. What is read there is arbitrary.
  virtual Status Reserve(uint64_t offset, ByteView zeros) { return WriteDirectlyAt(offset, zeros); }
  virtual Status Truncate(uint64_t size_bytes) = 0;
  virtual Status Sync() = 0;
  virtual Result<uint64_t> SizeBytes() = 0;
};

/// A top-level folder whose name begins so is the tree of another node.
inline constexpr std::string_view kShardFolderPrefix = "shard-";

/// A folder tree that belongs to one node. Paths are relative, separated by '/', without "..".
/// Blocking like File.
class Disk {
 public:
  virtual ~Disk() = default;

  virtual Result<std::unique_ptr<File>> Open(std::string_view path, OpenMode mode) = 0;
  /// Replaces `to` atomically. Durable after SyncDirectory of both folders.
  virtual Status Rename(std::string_view from, std::string_view to) = 0;
  /// As Rename, of a file that will be written anew. Its content becomes arbitrary, also after an error.
  virtual Status Reuse(std::string_view from, std::string_view to) { return Rename(from, to); }
  /// kNotFound if missing.
  virtual Status Remove(std::string_view path) = 0;
  /// Creates one folder; ok if it exists.
  virtual Status MakeDirectory(std::string_view path) = 0;
  virtual Status SyncDirectory(std::string_view path) = 0;
  /// Names in a folder, sorted. kNotFound if missing.
  virtual Result<std::vector<std::string>> List(std::string_view path) = 0;
  virtual Result<bool> Exists(std::string_view path) = 0;
  /// Bytes that may still be written; nullopt if that is unknown or unlimited. Cheap: the event loop may call it.
  virtual std::optional<uint64_t> FreeBytes() { return std::nullopt; }
  /// Bytes of all files in the tree. Files that cannot be examined count as empty.
  virtual uint64_t UsedBytes() { return 0; }

  /// The whole content of a file. kTooLarge above `bytes_max`.
  Result<Bytes> ReadFile(std::string_view path, size_t bytes_max);
  /// Replaces a file by write to "<path>.tmp", sync, rename, sync of the folder. After an error the old
  /// or the new content is there, never a mixture.
  Status WriteFileDurably(std::string_view path, ByteView content);
};

}  // namespace orrery
