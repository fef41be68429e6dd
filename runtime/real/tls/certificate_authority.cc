#include "runtime/real/tls/certificate_authority.h"

#include <arpa/inet.h>
#include <fmt/core.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>

#include "runtime/real/os_random.h"
#include "runtime/real/tls/certificate_name.h"
#include "runtime/real/tls/certificate_time.h"

namespace orrery {
namespace {

using OwnedBio = std::unique_ptr<BIO, decltype(&BIO_free)>;
using OwnedKey = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;
using OwnedCertificate = std::unique_ptr<X509, decltype(&X509_free)>;

constexpr size_t kHostBytesMax = 253;

OwnedBio PemReader(std::string_view text) {
  OwnedBio bio(BIO_new_mem_buf(text.empty() ? "" : text.data(), static_cast<int>(text.size())), &BIO_free);
  ORRERY_ASSERT(bio != nullptr);
  return bio;
}

template <class Write>
std::string PemText(const Write& write) {
  const OwnedBio bio(BIO_new(BIO_s_mem()), &BIO_free);
  ORRERY_ASSERT(bio != nullptr && write(bio.get()) == 1);
  char* data = nullptr;
  const long size = BIO_get_mem_data(bio.get(), &data);
  return {data, static_cast<size_t>(size)};
}

/// As OpenSSL's configuration spells a subject alternative name.
Result<std::string> AlternativeNameOf(const std::string& host) {
  in6_addr ignored{};
  if (inet_pton(AF_INET, host.c_str(), &ignored) == 1 || inet_pton(AF_INET6, host.c_str(), &ignored) == 1) {
    return "IP:" + host;
  }
  const std::string_view name = std::string_view(host).substr(host.starts_with("*.") ? 2 : 0);
  const auto is_allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '.' ||
           c == '_';
  };
  if (!name.empty() && host.size() <= kHostBytesMax && std::all_of(name.begin(), name.end(), is_allowed)) {
    return "DNS:" + host;
  }
  return Status(StatusCode::kInvalidArgument,
                "\"" + Printable(host) + "\" is neither a host name nor an IP address; give it without a port");
}

/// A certificate for a new key, until it is signed.
class CertificateDraft {
 public:
  /// `issuer` outlives it; null: it signs itself.
  CertificateDraft(const std::string& name, X509* issuer, const Validity& validity)
      : key_(EVP_EC_gen("P-256"), &EVP_PKEY_free), certificate_(X509_new(), &X509_free) {
    ORRERY_ASSERT(key_ != nullptr && certificate_ != nullptr);
    X509* own = certificate_.get();
    issuer_ = issuer == nullptr ? own : issuer;
    X509_set_version(own, X509_VERSION_3);
    ASN1_INTEGER_set_uint64(X509_get_serialNumber(own), OsRandomU64() | 1);
    X509_gmtime_adj(X509_getm_notBefore(own), validity.begin / seconds(1));
    X509_gmtime_adj(X509_getm_notAfter(own), validity.end / seconds(1));
    if (ASN1_TIME_compare(X509_get0_notAfter(own), X509_get0_notAfter(issuer_)) > 0) {
      X509_set1_notAfter(own, X509_get0_notAfter(issuer_));
    }
    X509_set_pubkey(own, key_.get());
    ORRERY_ASSERT(X509_NAME_add_entry_by_txt(X509_get_subject_name(own), "CN", MBSTRING_ASC,
                                             reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0) == 1);
    X509_set_issuer_name(own, X509_get_subject_name(issuer_));
    Extend(NID_subject_key_identifier, "hash");
  }

  void Extend(int what, const std::string& value) {
    X509V3_CTX context;
    X509V3_set_ctx(&context, issuer_, certificate_.get(), nullptr, nullptr, 0);
    X509_EXTENSION* extension = X509V3_EXT_conf_nid(nullptr, &context, what, value.c_str());
    ORRERY_ASSERT_THAT(extension != nullptr, value);
    X509_add_ext(certificate_.get(), extension, -1);
    X509_EXTENSION_free(extension);
  }

  EVP_PKEY& key() { return *key_; }

  Result<Credentials> Sign(EVP_PKEY& signer) {
    // Without a digest OpenSSL takes the one that suits the key.
    if (X509_sign(certificate_.get(), &signer, nullptr) <= 0) {
      ERR_clear_error();
      return Status(StatusCode::kInvalidArgument, "the CA's key cannot sign");
    }
    const auto write_key = [this](BIO* out) {
      return PEM_write_bio_PrivateKey(out, key_.get(), nullptr, nullptr, 0, nullptr, nullptr);
    };
    return Credentials{.certificate = PemText([this](BIO* out) { return PEM_write_bio_X509(out, certificate_.get()); }),
                       .key = PemText(write_key),
                       .valid_until = CertificateTimeText(X509_get0_notAfter(certificate_.get()))};
  }

 private:
  OwnedKey key_;
  OwnedCertificate certificate_;
  X509* issuer_ = nullptr;
};

}  // namespace

Credentials CertificateAuthority::Create(const Validity& validity) {
  CertificateDraft draft(fmt::format("Orrery CA {:016x}", OsRandomU64()), nullptr, validity);
  draft.Extend(NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
  draft.Extend(NID_key_usage, "critical,keyCertSign,cRLSign");
  return draft.Sign(draft.key()).value();
}

Result<CertificateAuthority> CertificateAuthority::Open(std::string_view certificates, std::string_view key) {
  const auto invalid = [](const std::string& what) {
    ERR_clear_error();
    return Status(StatusCode::kInvalidArgument, what);
  };
  pem_password_cb* const no_password = [](char*, int, int, void*) { return -1; };  // Else it asks at the terminal.
  OwnedKey signer(PEM_read_bio_PrivateKey(PemReader(key).get(), nullptr, no_password, nullptr), &EVP_PKEY_free);
  if (signer == nullptr) return invalid("the CA's key is not an unencrypted PEM key");
  const OwnedBio reader = PemReader(certificates);
  while (true) {
    OwnedCertificate next(PEM_read_bio_X509(reader.get(), nullptr, no_password, nullptr), &X509_free);
    if (next == nullptr) return invalid("the CA's key does not match any PEM certificate of the CA");
    if (X509_check_private_key(next.get(), signer.get()) != 1) continue;
    if (X509_check_ca(next.get()) == 0) return invalid("the certificate is not that of a CA");
    const Status valid = CheckValidNow(*next);
    if (!valid.ok()) return invalid("the CA's certificate " + std::string(valid.message()));
    ERR_clear_error();
    return CertificateAuthority(std::move(next), std::move(signer));
  }
}

Result<Credentials> CertificateAuthority::Issue(const PeerIdentity& holder, const std::vector<std::string>& hosts,
                                                const Validity& validity) const {
  if (holder.is_user()) {
    ORRERY_RETURN_IF_ERROR(CheckUserName(holder.user));
  } else if (holder.store != kAnyStore && (!holder.store.valid() || IsClientNode(NodeIdOf(holder.store)))) {
    return Status(StatusCode::kInvalidArgument, ToString(holder.store) + " is not a store id");
  }
  std::string names = "URI:" + UriOf(holder);
  for (const std::string& host : hosts) {
    ORRERY_ASSIGN_OR_RETURN(const std::string name, AlternativeNameOf(host));
    names += "," + name;
  }
  CertificateDraft draft(ToString(holder), certificate_.get(), validity);
  draft.Extend(NID_authority_key_identifier, "keyid,issuer");
  draft.Extend(NID_basic_constraints, "critical,CA:FALSE");
  draft.Extend(NID_key_usage, "critical,digitalSignature");
  draft.Extend(NID_ext_key_usage, holder.is_user() ? "clientAuth" : "serverAuth,clientAuth");
  draft.Extend(NID_subject_alt_name, names);
  return draft.Sign(*key_);
}

}  // namespace orrery
