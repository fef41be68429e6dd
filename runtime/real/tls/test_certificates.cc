#include "runtime/real/tls/test_certificates.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <cstdio>
#include <memory>

#include "runtime/base/assert.h"
#include "runtime/real/os_random.h"

namespace orrery {
namespace {

using Key = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;
using Certificate = std::unique_ptr<X509, decltype(&X509_free)>;

void Extend(X509* certificate, int what, const char* value) {
  X509_EXTENSION* extension = X509V3_EXT_conf_nid(nullptr, nullptr, what, value);
  ORRERY_ASSERT(extension != nullptr);
  X509_add_ext(certificate, extension, -1);
  X509_EXTENSION_free(extension);
}

Certificate Make(const char* name, EVP_PKEY* key, X509* issuer, EVP_PKEY* issuer_key) {
  constexpr long kDay = 24 * 3600;
  Certificate certificate(X509_new(), &X509_free);
  X509* x509 = certificate.get();
  X509_set_version(x509, 2);
  ASN1_INTEGER_set_uint64(X509_get_serialNumber(x509), OsRandomU64() >> 1);
  X509_gmtime_adj(X509_getm_notBefore(x509), -kDay);
  X509_gmtime_adj(X509_getm_notAfter(x509), kDay);
  X509_set_pubkey(x509, key);
  X509_NAME_add_entry_by_txt(X509_get_subject_name(x509), "CN", MBSTRING_ASC,
                             reinterpret_cast<const unsigned char*>(name), -1, -1, 0);
  X509_set_issuer_name(x509, X509_get_subject_name(issuer == nullptr ? x509 : issuer));
  if (issuer == nullptr) {
    Extend(x509, NID_basic_constraints, "critical,CA:TRUE");
  } else {
    Extend(x509, NID_subject_alt_name, "IP:127.0.0.1,DNS:localhost");
  }
  ORRERY_ASSERT(X509_sign(x509, issuer_key, EVP_sha256()) > 0);
  return certificate;
}

template <class F>
void Write(const std::string& path, F write) {
  const std::string temporary = path + ".new";
  std::FILE* file = std::fopen(temporary.c_str(), "w");
  ORRERY_ASSERT(file != nullptr && write(file) == 1 && std::fclose(file) == 0);
  ORRERY_ASSERT(std::rename(temporary.c_str(), path.c_str()) == 0);
}

}  // namespace

void MakeTestCertificates(const std::string& folder) {
  const Key ca_key(EVP_EC_gen("P-256"), &EVP_PKEY_free);
  const Key key(EVP_EC_gen("P-256"), &EVP_PKEY_free);
  const Certificate ca = Make("test CA", ca_key.get(), nullptr, ca_key.get());
  const Certificate own = Make("test", key.get(), ca.get(), ca_key.get());
  Write(folder + "/ca.pem", [&](std::FILE* file) { return PEM_write_X509(file, ca.get()); });
  Write(folder + "/certificate.pem", [&](std::FILE* file) { return PEM_write_X509(file, own.get()); });
  Write(folder + "/key.pem",
        [&](std::FILE* file) { return PEM_write_PrivateKey(file, key.get(), nullptr, nullptr, 0, nullptr, nullptr); });
}

}  // namespace orrery
