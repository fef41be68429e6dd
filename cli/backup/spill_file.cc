#include "cli/backup/spill_file.h"

#include <fcntl.h>

#include <cerrno>
#include <cstdlib>

#include "runtime/real/posix_error.h"

namespace orrery::cli {

Result<SpillFile> SpillFile::Create(const std::string& directory) {
  std::string path = directory + "/orrery-XXXXXX";
  FileDescriptor fd(::mkostemp(path.data(), O_CLOEXEC));
  if (!fd.valid()) {
    const Status failed = PosixError("cannot create a temporary file in", directory, errno);
    return Status(StatusCode::kInvalidArgument, std::string(failed.message()));
  }
  if (::unlink(path.c_str()) != 0) return PosixError("cannot unlink", path, errno);
  return SpillFile(directory, std::move(fd));
}

Status SpillFile::Append(ByteView plain) {
  Bytes encrypted(plain.size(), '\0');
  key_.ApplyKeystream(size_bytes_, plain, encrypted.data());
  for (ByteView bytes = encrypted; !bytes.empty();) {
    const ssize_t written = ::pwrite(fd_.get(), bytes.data(), bytes.size(), static_cast<off_t>(size_bytes_));
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return PosixError("cannot write a temporary file in", directory_, errno);
    bytes.remove_prefix(static_cast<size_t>(written));
    size_bytes_ += static_cast<uint64_t>(written);
  }
  return Status::Ok();
}

Status SpillFile::ReadAt(uint64_t offset, std::span<char> out) const {
  while (!out.empty()) {
    const ssize_t got = ::pread(fd_.get(), out.data(), out.size(), static_cast<off_t>(offset));
    if (got < 0 && errno == EINTR) continue;
    if (got <= 0) return PosixError("cannot read a temporary file in", directory_, got == 0 ? EIO : errno);
    key_.ApplyKeystream(offset, {out.data(), static_cast<size_t>(got)}, out.data());
    out = out.subspan(static_cast<size_t>(got));
    offset += static_cast<uint64_t>(got);
  }
  return Status::Ok();
}

}  // namespace orrery::cli
