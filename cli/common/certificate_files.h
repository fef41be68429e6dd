#pragma once

#include <string>

#include "runtime/base/status.h"
#include "runtime/network.h"
#include "runtime/real/real_options.h"
#include "runtime/real/tls/certificate_authority.h"

namespace orrery {
struct ClusterTlsConfig;
}

/// A directory of certificates: ca.pem, store-ID.pem and user-NAME.pem, each with a .key beside it. Calls block.
namespace orrery::cli {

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

/// The files with which `holder` joins the cluster; the mode is that of `config`.
ClusterTlsOptions TlsOptionsOf(const ClusterTlsConfig& config, const PeerIdentity& holder);
/// The same for a process that only dials: it needs no files until the mode is `dial`.
ClusterTlsOptions DialerTlsOptionsOf(const ClusterTlsConfig& config, const PeerIdentity& holder);

}  // namespace orrery::cli
