#include "runtime/real/tls/tls_identity.h"

#include <openssl/err.h>
#include <sys/stat.h>

#include <algorithm>
#include <ctime>
#include <system_error>
#include <utility>

#include "runtime/base/assert.h"
#include "runtime/base/function_ref.h"
#include "runtime/clock.h"
#include "runtime/log.h"

namespace orrery {
namespace {

constexpr Duration kLookInterval = seconds(1);

/// With what the library says of its last error, if anything.
Status Unusable(const std::string& file) {
  const unsigned long first = ERR_peek_error();
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(first)) {
    return Status(StatusCode::kInvalidArgument,
                  "TLS: " + file + ": cannot be read: " + std::generic_category().message(ERR_GET_REASON(first)));
  }
  if (reason != nullptr && std::string_view(reason) == "PEM lib") reason = "holds nothing readable in PEM format";
  return Status(StatusCode::kInvalidArgument, "TLS: " + file + ": " + (reason == nullptr ? "cannot be used" : reason));
}

/// Clients of gRPC offer HTTP/2 only, and insist on hearing so. Who offers both, as browsers do, comes for a page.
int ChooseProtocol(SSL*, const uint8_t** chosen, uint8_t* chosen_size, const uint8_t* offered, unsigned offered_size,
                   void*) {
  static constexpr uint8_t kKnown[] = "\x08http/1.1\x02h2";
  uint8_t* out = nullptr;
  const int found = SSL_select_next_proto(&out, chosen_size, kKnown, sizeof(kKnown) - 1, offered, offered_size);
  *chosen = out;
  return found == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

/// Calls `visit` for the certificates and revocation lists of the CA's file.
void ForEachTrusted(const SSL_CTX& tls, FunctionRef<void(X509_OBJECT&)> visit) {
  const STACK_OF(X509_OBJECT)* objects = X509_STORE_get0_objects(SSL_CTX_get_cert_store(&tls));
  for (int i = 0; i < sk_X509_OBJECT_num(objects); ++i) visit(*sk_X509_OBJECT_value(objects, i));
}

/// Whoever can write the lists can write the CAs beside them, so their signatures add nothing. Unlike with
/// X509_V_FLAG_CRL_CHECK, a list that is missing or out of date locks nobody out.
bool IsRevoked(const SSL_CTX& tls, X509& certificate) {
  bool revoked = false;
  ForEachTrusted(tls, [&](X509_OBJECT& object) {
    X509_CRL* const list = X509_OBJECT_get0_X509_CRL(&object);
    X509_REVOKED* entry = nullptr;
    revoked |= list != nullptr && X509_CRL_get0_by_cert(list, &entry, &certificate) == 1;
  });
  return revoked;
}

/// Called for each certificate of the other side's chain.
int RefuseRevoked(int verified, X509_STORE_CTX* check) {
  const auto* session = static_cast<SSL*>(X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx()));
  if (verified != 1 || !IsRevoked(*SSL_get_SSL_CTX(session), *X509_STORE_CTX_get_current_cert(check))) return verified;
  X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REVOKED);
  return 0;
}

int64_t SecondsOf(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? std::max<int64_t>(timegm(&parts), 0) : 0;
}

Status RequirePeerCertificates(SSL_CTX* tls, const std::string& ca) {
  if (SSL_CTX_load_verify_locations(tls, ca.c_str(), nullptr) != 1) return Unusable(ca);
  // Every certificate in the file is trusted, also an intermediate one without its root.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(tls), X509_V_FLAG_PARTIAL_CHAIN);
  SSL_CTX_set_client_CA_list(tls, SSL_load_client_CA_file(ca.c_str()));
  SSL_CTX_set_verify(tls, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, RefuseRevoked);
  return Status::Ok();
}

bool IsValidNow(const SSL_CTX& tls) {
  const X509* const certificate = SSL_CTX_get0_certificate(&tls);
  return X509_cmp_current_time(X509_get0_notBefore(certificate)) < 0 &&
         X509_cmp_current_time(X509_get0_notAfter(certificate)) > 0;
}

Status OutOfValidity(const std::string& file) {
  return Status(StatusCode::kInvalidArgument, "TLS: " + file + ": the certificate has expired, or is not yet valid");
}

}  // namespace

Result<TlsIdentity::Context> TlsIdentity::Read(const TlsOptions& options, const Finish& finish) {
  ERR_clear_error();
  Context context(SSL_CTX_new(TLS_method()), &SSL_CTX_free);
  ORRERY_ASSERT(context != nullptr);
  SSL_CTX* tls = context.get();
  SSL_CTX_set_min_proto_version(tls, TLS1_2_VERSION);
  // Nobody resumes a session, so that a certificate that is trusted no more helps nobody.
  SSL_CTX_set_options(tls, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION);
  SSL_CTX_set_num_tickets(tls, 0);
  SSL_CTX_set_session_cache_mode(tls, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(tls, SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_alpn_select_cb(tls, &ChooseProtocol, nullptr);
  // Else it would ask whoever sits at the terminal.
  SSL_CTX_set_default_passwd_cb(tls, [](char*, int, int, void*) { return 0; });
  if (SSL_CTX_use_certificate_chain_file(tls, options.certificate.c_str()) != 1) return Unusable(options.certificate);
  const bool has_key = SSL_CTX_use_PrivateKey_file(tls, options.key.c_str(), SSL_FILETYPE_PEM) == 1;
  if (!has_key && ERR_GET_REASON(ERR_peek_last_error()) != X509_R_KEY_VALUES_MISMATCH) return Unusable(options.key);
  // Loading compares the two only if they are of the same type.
  if (!has_key || SSL_CTX_check_private_key(tls) != 1) {
    ERR_clear_error();
    return Status(StatusCode::kInvalidArgument,
                  "TLS: " + options.key + ": the key does not match the certificate in " + options.certificate);
  }
  if (!options.ca.empty()) ORRERY_RETURN_IF_ERROR(RequirePeerCertificates(tls, options.ca));
  if (finish) ORRERY_RETURN_IF_ERROR(finish(*tls));
  return context;
}

TlsIdentity::Stamps TlsIdentity::Look(const TlsOptions& options) {
  Stamps stamps;
  size_t next = 0;
  for (const std::string* path : {&options.certificate, &options.key, &options.ca}) {
    struct stat file {};
    Stamp& stamp = stamps[next++];
    if (path->empty() || ::stat(path->c_str(), &file) != 0) continue;
    stamp = {.changed_nanos = file.st_ctim.tv_sec * 1'000'000'000 + file.st_ctim.tv_nsec,
             .size = file.st_size,
             .inode = file.st_ino};
  }
  return stamps;
}

Result<std::unique_ptr<TlsIdentity>> TlsIdentity::Load(const TlsOptions& options, Clock& clock, Log& log,
                                                       Finish finish) {
  const Stamps stamps = Look(options);  // First: what changes meanwhile is read again.
  ORRERY_ASSIGN_OR_RETURN(Context context, Read(options, finish));
  return std::unique_ptr<TlsIdentity>(
      new TlsIdentity(options, clock, log, std::move(context), stamps, std::move(finish)));
}

void TlsIdentity::Refresh() {
  if (clock_.Now() < looked_ + kLookInterval) return;
  looked_ = clock_.Now();
  const Stamps stamps = Look(options_);
  const bool changed = stamps != stamps_;
  if (!changed && !reload_failed_) return;
  stamps_ = stamps;
  Result<Context> context = Read(options_, finish_);
  if (context.ok() && !IsValidNow(**context)) context = OutOfValidity(options_.certificate);
  reload_failed_ = !context.ok();
  if (reload_failed_) {
    if (!changed) return;  // Logged already.
    ORRERY_LOG(log_, LogLevel::kError, "tls", "{}; the certificate before it stays in use", context.status().message());
    return;
  }
  context_ = std::move(context).value();
  ++loads_;
  ORRERY_LOG(log_, LogLevel::kInfo, "tls", "new certificate from {}", options_.certificate);
}

bool TlsIdentity::HasRevoked(const SSL& session, uint64_t& checked) {
  Refresh();
  if (std::exchange(checked, loads_) == loads_) return false;
  const STACK_OF(X509)* chain = SSL_get0_verified_chain(&session);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    if (IsRevoked(*context_, *sk_X509_value(chain, i))) return true;
  }
  return false;
}

std::vector<TlsIdentity::Expiry> TlsIdentity::Expiries() {
  constexpr int64_t kNearSeconds = int64_t{30} * 24 * 3600;
  Refresh();
  const int64_t now = clock_.WallNow().nanos / 1'000'000'000;
  std::vector<Expiry> expiries;
  const auto add = [&](const std::string& file, const X509* certificate) {
    if (certificate == nullptr) return;
    const int64_t end = SecondsOf(X509_get0_notAfter(certificate));
    const int64_t validity = end - SecondsOf(X509_get0_notBefore(certificate));
    const Expiry expiry{.file = file,
                        .at_seconds = static_cast<uint64_t>(end),
                        .is_near = end - now < std::min(kNearSeconds, validity / 3)};
    if (expiries.empty() || expiries.back().file != file) return expiries.push_back(expiry);
    if (expiry.at_seconds < expiries.back().at_seconds) expiries.back() = expiry;
  };
  add(options_.certificate, SSL_CTX_get0_certificate(context_.get()));
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context_.get(), &chain);
  for (int i = 0; i < sk_X509_num(chain); ++i) add(options_.certificate, sk_X509_value(chain, i));
  ForEachTrusted(*context_, [&](X509_OBJECT& object) { add(options_.ca, X509_OBJECT_get0_X509(&object)); });
  return expiries;
}

TlsIdentity::Session TlsIdentity::NewSession(bool accepts) {
  Refresh();
  Session session(SSL_new(context_.get()), &SSL_free);
  ORRERY_ASSERT(session != nullptr);
  accepts ? SSL_set_accept_state(session.get()) : SSL_set_connect_state(session.get());
  return session;
}

}  // namespace orrery
