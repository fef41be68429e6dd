#include "cli/common/certificate_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <vector>

#include "api/access/access_policy.h"
#include "cli/common/input_file.h"
#include "runtime/real/directory_sync.h"
#include "runtime/real/file_descriptor.h"
#include "runtime/real/posix_error.h"
#include "runtime/real/tls/certificate_name.h"
#include "server/redis/cluster/door_name.h"
#include "server/store_config.h"

namespace orrery::cli {
namespace {

CredentialFiles FilesNamed(const std::string& directory, const std::string& name) {
  const std::string stem = (std::filesystem::path(directory) / name).string();
  return {.certificate = stem + ".pem", .key = stem + ".key"};
}

/// Also true for a file that cannot be looked at, so that the error names it rather than another one being used.
bool MayExist(const std::string& path) {
  std::error_code unknown;
  return std::filesystem::symlink_status(path, unknown).type() != std::filesystem::file_type::not_found;
}

std::string FindCa(const std::string& directory) {
  const std::string own = CaFiles(directory).certificate;
  const std::string of_secret = (std::filesystem::path(directory) / "ca.crt").string();
  return !MayExist(own) && MayExist(of_secret) ? of_secret : own;
}

CredentialFiles FindFiles(const std::string& directory, const PeerIdentity& holder) {
  std::vector<CredentialFiles> choices = {FilesOf(directory, holder)};
  if (!holder.is_user()) choices.push_back(FilesOf(directory, {.store = kAnyStore}));
  // Whoever asks for another user must not silently act as the holder of the Secret.
  if (!holder.is_user() || holder.user == kRootUser) {
    const std::filesystem::path folder(directory);
    choices.push_back({.certificate = (folder / "tls.crt").string(), .key = (folder / "tls.key").string()});
  }
  for (const CredentialFiles& files : choices) {
    if (MayExist(files.certificate)) return files;
  }
  return choices.front();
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
  if (holder.store == kAnyStore) return FilesNamed(directory, "store-any");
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
                                  ? FindFiles(config.directory, holder)
                                  : CredentialFiles{.certificate = config.certificate, .key = config.key};
  return {.mode = config.mode,
          .ca = config.ca.empty() ? FindCa(config.directory) : config.ca,
          .certificate = own.certificate,
          .key = own.key};
}

ClusterTlsOptions DialerTlsOptionsOf(const ClusterTlsConfig& config, const PeerIdentity& holder) {
  return config.mode < ClusterTlsMode::kDial ? ClusterTlsOptions() : TlsOptionsOf(config, holder);
}

TlsOptions ClientTlsOptions(const StoreConfig& config) {
  const TlsFiles& files = config.tls;
  if (!files.wanted()) return {};
  const CredentialFiles own =
      files.certificate.empty() ? FindFiles(files.directory, {.store = config.store.valid() ? config.store : kAnyStore})
                                : CredentialFiles{.certificate = files.certificate, .key = files.key};
  TlsOptions tls{.certificate = own.certificate, .key = own.key, .ca = files.ca};
  if (tls.ca.empty() && !files.directory.empty()) tls.ca = FindCa(files.directory);
  for (const auto& [protocol, address] : config.doors) {
    tls.addresses.insert(address);
    if (IsRedisDoor(protocol) && files.optional_at_redis) tls.optional_at.insert(address);
  }
  if (files.status && !config.status_address.empty()) {
    tls.addresses.insert(config.status_address);
    if (files.optional_at_status) tls.optional_at.insert(config.status_address);
  }
  return tls.addresses.empty() ? TlsOptions() : tls;  // An empty set would mean every address.
}

}  // namespace orrery::cli
