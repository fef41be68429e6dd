#pragma once

#include <openssl/types.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "runtime/network.h"

namespace orrery {

/// A certificate and its unencrypted P-256 key, in PEM.
struct Credentials {
  std::string certificate;
  std::string key;
  std::string valid_until;  ///< For people.
};

/// A certificate's validity period, as offsets from now by this machine's wall clock. Only whole seconds count.
struct Validity {
  Duration begin = -hours(1);  ///< Other machines' clocks may be behind.
  Duration end = hours(24);
};

/// Issues the certificates of a cluster. It touches no files, and nothing here suspends.
class CertificateAuthority {
 public:
  /// A new self-signed CA with a name of its own, so that an old and a new one can be trusted side by side.
  static Credentials Create(const Validity& validity);
  /// `certificates` may hold several; the CA is the one that `key` belongs to. kInvalidArgument: either is no PEM, the
  /// key is encrypted or belongs to none, or that certificate is no CA or not valid now.
  static Result<CertificateAuthority> Open(std::string_view certificates, std::string_view key);

  /// A new key, and a certificate that names `holder` and ends no later than the CA. A store's also serves for
  /// accepting connections; `hosts` are the names and IP addresses that clients of other protocols check it against.
  /// kInvalidArgument names a bad host, user name or store id.
  Result<Credentials> Issue(const PeerIdentity& holder, const std::vector<std::string>& hosts,
                            const Validity& validity) const;

 private:
  CertificateAuthority(std::shared_ptr<X509> certificate, std::shared_ptr<EVP_PKEY> key)
      : certificate_(std::move(certificate)), key_(std::move(key)) {}

  std::shared_ptr<X509> certificate_;
  std::shared_ptr<EVP_PKEY> key_;
};

}  // namespace orrery
