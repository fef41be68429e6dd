#include "cli/common/certificate_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "cli/common/input_file.h"
#include "runtime/real/directory_sync.h"
#include "runtime/real/file_descriptor.h"
#include "runtime/real/posix_error.h"
#include "server/store_config.h"

namespace orrery::cli {
namespace {

CredentialFiles FilesNamed(const std::string& directory, const std::string& name) {
  const std::string stem = (std::filesystem::path(directory) / name).string();
  return {.certificate = stem + ".pem", .key = stem + ".key"};
}

Status FillAndSync(int fd, const std::string& path, std::string_view content) {
  while (!content.empty()) {
    const ssize_t written = ::write(fd, content.data(), content.size());
    if (written < 0 && errno != EINTR) return PosixError("write", path, errno);
    if (written > 0) content.remove_prefix(static_cast<size_t>(written));
  }
  return ::fsync(fd) == 0 ? Status::Ok() : PosixError("sync", path, errno);
}

Status CreateExclusively(const std::string& path, mode_t mode, std::string_view content) {
  const FileDescriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode));
  if (!file.valid() && errno == EEXIST) {
    return Status(StatusCode::kAlreadyExists, path + " exists, and is never overwritten");
  }
  if (!file.valid()) return Status(StatusCode::kIoError, std::string(PosixError("create", path, errno).message()));
  const Status written = FillAndSync(file.get(), path, content);
  if (!written.ok()) ::unlink(path.c_str());
  return written;
}

Status MakePrivateDirectory(const std::filesystem::path& directory) {
  std::error_code error;
  if (std::filesystem::create_directories(directory, error)) {
    std::filesystem::permissions(directory, std::filesystem::perms::owner_all, error);
  }
  return error ? Status(StatusCode::kIoError, directory.string() + ": " + error.message())
               : SyncParentDirectories(directory);
}

}  // namespace

CredentialFiles CaFiles(const std::string& directory) {
  return FilesNamed(directory, "ca");
}

CredentialFiles FilesOf(const std::string& directory, const PeerIdentity& holder) {
  return FilesNamed(directory, holder.is_user() ? "user-" + holder.user : "store-" + ToString(holder.store));
}

Status WriteCredentials(const CredentialFiles& files, const Credentials& credentials) {
  const std::filesystem::path directory = std::filesystem::absolute(files.key).parent_path();
  ORRERY_RETURN_IF_ERROR(MakePrivateDirectory(directory));
  // The certificate first: where only its key is missing, no other key appears beside it even for a moment.
  ORRERY_RETURN_IF_ERROR(CreateExclusively(files.certificate, 0644, credentials.certificate));
  const Status key = CreateExclusively(files.key, 0600, credentials.key);
  if (!key.ok()) {
    ::unlink(files.certificate.c_str());
    return key;
  }
  const FileDescriptor entries(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (entries.valid() && ::fsync(entries.get()) != 0) return PosixError("sync", directory.string(), errno);
  return Status::Ok();
}

Result<CertificateAuthority> OpenCa(const std::string& directory) {
  const CredentialFiles files = CaFiles(directory);
  const Result<std::string> certificates = ReadInputFile(files.certificate);
  if (!certificates.ok()) {
    return Status(certificates.code(), certificates.status().reason(),
                  std::string(certificates.status().message()) + "; `orrery cert ca` creates a CA");
  }
  ORRERY_ASSIGN_OR_RETURN(const std::string key, ReadInputFile(files.key));
  Result<CertificateAuthority> ca = CertificateAuthority::Open(*certificates, key);
  if (!ca.ok()) return ca.status().Wrap(files.certificate + " and " + files.key);
  return ca;
}

ClusterTlsOptions TlsOptionsOf(const ClusterTlsConfig& config, const PeerIdentity& holder) {
  if (config.mode == ClusterTlsMode::kOff) return {};
  const CredentialFiles own = config.certificate.empty()
                                  ? FilesOf(config.directory, holder)
                                  : CredentialFiles{.certificate = config.certificate, .key = config.key};
  return {.mode = config.mode,
          .ca = config.ca.empty() ? CaFiles(config.directory).certificate : config.ca,
          .certificate = own.certificate,
          .key = own.key};
}

ClusterTlsOptions DialerTlsOptionsOf(const ClusterTlsConfig& config, const PeerIdentity& holder) {
  return config.mode < ClusterTlsMode::kDial ? ClusterTlsOptions() : TlsOptionsOf(config, holder);
}

}  // namespace orrery::cli
