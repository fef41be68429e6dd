#pragma once

#include <string>

#include "runtime/base/status.h"
#include "runtime/network.h"
#include "runtime/real/real_options.h"
#include "runtime/real/tls/certificate_authority.h"

namespace orrery {
struct ClusterTlsConfig;
struct StoreConfig;
}  // namespace orrery

/// Reads and writes a directory of certificates. It holds ca.pem, store-ID.pem, store-any.pem and user-NAME.pem, each
/// with a .key beside it. A Kubernetes Secret instead holds ca.crt, tls.crt and tls.key. Calls block.
namespace orrery::cli {

/// The paths of a certificate and of its private key.
struct CredentialFiles {
  std::string certificate;
  std::string key;
};

CredentialFiles CaFiles(const std::string& directory);
CredentialFiles FilesOf(const std::string& directory, const PeerIdentity& holder);

/// Writes both files durably, the key with mode 0600, or leaves neither. Creates their directory, with mode 0700, if it
/// is missing. kAlreadyExists: one of them exists, and nothing was changed. kIoError and kNoSpace name the file.
Status WriteCredentials(const CredentialFiles& files, const Credentials& credentials);
/// kInvalidArgument names the files.
Result<CertificateAuthority> OpenCa(const std::string& directory);

/// The files with which `holder` joins the cluster; the mode is that of `config`. Without files of its own in the
/// directory, a store takes store-any.pem or else tls.crt, and the user root takes tls.crt. If there are none, the
/// result names its own.
ClusterTlsOptions TlsOptionsOf(const ClusterTlsConfig& config, const PeerIdentity& holder);
/// The same for a process that only dials: it needs no files until the mode is `dial`.
ClusterTlsOptions DialerTlsOptionsOf(const ClusterTlsConfig& config, const PeerIdentity& holder);
/// [tls] for the addresses at which `config` serves clients; its directory is searched in the same way. A process
/// that has no id yet is taken for kAnyStore.
TlsOptions ClientTlsOptions(const StoreConfig& config);

}  // namespace orrery::cli
