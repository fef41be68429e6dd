#include "runtime/real/tls/certificate_authority.h"

#include <doctest/doctest.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "runtime/real/tls/certificate_name.h"

namespace orrery {
namespace {

std::shared_ptr<X509> ParseCertificate(const std::string& pem) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> bio(BIO_new_mem_buf(pem.c_str(), -1), &BIO_free);
  return {PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr), &X509_free};
}

/// The holder of a certificate with these subject alternative names, or what is wrong with them.
std::string HolderWithNames(const char* names) {
  const std::shared_ptr<X509> certificate(X509_new(), &X509_free);
  X509_EXTENSION* extension = X509V3_EXT_conf_nid(nullptr, nullptr, NID_subject_alt_name, names);
  X509_add_ext(certificate.get(), extension, -1);
  X509_EXTENSION_free(extension);
  const Result<PeerIdentity> holder = HolderOf(*certificate);
  return holder.ok() ? ToString(*holder) : std::string(holder.status().message());
}

TEST_CASE("Certificate names: exactly one well-formed URI names the holder") {
  CHECK(HolderWithNames("DNS:a,URI:spiffe://x/y,URI:orrery://store/12") == "store 12");
  CHECK(HolderWithNames("URI:orrery://user/a.b-c_9") == "user a.b-c_9");
  CHECK(HolderWithNames("DNS:orrery://store/1").starts_with("names no store and no user"));
  CHECK(HolderWithNames("URI:orrery://store/1,URI:orrery://user/a").starts_with("names several holders"));
  for (const std::string tail : {"store/", "store/0", "store/01", "store/1x", "store/-1", "store/9223372036854775808",
                                 "store/18446744073709551617", "user/", "user/../a", "user/a b", "admin/a"}) {
    CHECK_MESSAGE(HolderWithNames(("URI:orrery://" + tail).c_str()).ends_with("neither a store nor a user"), tail);
  }
}

TEST_CASE("CertificateAuthority: a store's certificate names it and its hosts, and ends with the CA at the latest") {
  const Credentials root = CertificateAuthority::Create({.end = hours(5)});
  const CertificateAuthority ca = CertificateAuthority::Open(root.certificate, root.key).value();
  const Credentials store =
      ca.Issue({.store = StoreId(3)}, {"db.example", "10.0.0.3", "::1"}, {.end = hours(9)}).value();
  const std::shared_ptr<X509> certificate = ParseCertificate(store.certificate);
  CHECK(HolderOf(*certificate)->store == StoreId(3));
  CHECK(X509_check_host(certificate.get(), "db.example", 0, 0, nullptr) == 1);
  CHECK(X509_check_ip_asc(certificate.get(), "10.0.0.3", 0) == 1);
  CHECK(X509_check_ip_asc(certificate.get(), "::1", 0) == 1);
  CHECK(X509_check_purpose(certificate.get(), X509_PURPOSE_SSL_SERVER, 0) == 1);
  CHECK(store.valid_until == root.valid_until);
  const Credentials user = ca.Issue({.user = "alice"}, {}, {}).value();
  CHECK(X509_check_purpose(ParseCertificate(user.certificate).get(), X509_PURPOSE_SSL_SERVER, 0) == 0);
  CHECK(CertificateAuthority::Open(store.certificate, store.key).status().message() ==
        "the certificate is not that of a CA");
}

TEST_CASE("CertificateAuthority: bad input is refused") {
  const Credentials root = CertificateAuthority::Create({});
  const Credentials expired = CertificateAuthority::Create({.begin = -hours(2), .end = -hours(1)});
  const auto error_of = [](const std::string& certificates, const std::string& key) {
    return std::string(CertificateAuthority::Open(certificates, key).status().message());
  };
  CHECK(error_of(expired.certificate + root.certificate, root.key).empty());
  CHECK(error_of(expired.certificate, expired.key).starts_with("the CA's certificate has expired"));
  CHECK(error_of(expired.certificate, root.key).starts_with("the CA's key does not match"));
  CHECK(error_of("", root.key).starts_with("the CA's key does not match"));
  CHECK(error_of(root.certificate, "").starts_with("the CA's key is not"));
  const CertificateAuthority ca = CertificateAuthority::Open(root.certificate, root.key).value();
  for (const char* host : {"", "a:80", "a,URI:orrery://store/2", "a b"}) {
    CHECK(ca.Issue({.store = StoreId(1)}, {host}, {}).code() == StatusCode::kInvalidArgument);
  }
  CHECK(ca.Issue({.user = "a,URI:orrery://store/2"}, {}, {}).code() == StatusCode::kInvalidArgument);
  CHECK(ca.Issue({}, {}, {}).code() == StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace orrery
