#include "runtime/real/tls/cluster_tls.h"

#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <cstring>
#include <utility>

#include <array>
#include "runtime/real/tls/certificate_name.h"
#include "runtime/real/tls/certificate_time.h"
#include "runtime/real/tls/tls_channel.h"
#include "runtime/real/tls/tls_identity.h"

namespace orrery {
namespace {

/// AES-128 first: it is the fastest where the processor helps.
constexpr char kClusterCipherSuites[] = "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";

/// The messages of these checks continue "the certificate ".
Status CheckHolderMayBe(const PeerIdentity& holder, NodeId node) {
  if (IsClientNode(node) || holder.store == kAnyStore || NodeIdOf(holder.store) == node) return Status::Ok();
  return Status(StatusCode::kInvalidArgument, "is that of " + ToString(holder) + ", not of store " + ToString(node));
}

/// As other stores, which have the same CAs, will check it.
Status CheckOwnChain(SSL_CTX& context, int purpose, const std::string& ca) {
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(X509_STORE_CTX_new(),
                                                                              &X509_STORE_CTX_free);
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(&context, &chain);
  ORRERY_ASSERT(check != nullptr);
  ORRERY_ASSERT(X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(&context), SSL_CTX_get0_certificate(&context),
                                    chain) == 1);
  X509_STORE_CTX_set_flags(check.get(), X509_V_FLAG_PARTIAL_CHAIN);
  X509_STORE_CTX_set_purpose(check.get(), purpose);
  if (X509_verify_cert(check.get()) == 1) return Status::Ok();
  ERR_clear_error();
  const int error = X509_STORE_CTX_get_error(check.get());
  if (error == X509_V_ERR_INVALID_PURPOSE) {
    return Status(StatusCode::kInvalidArgument, "must permit both serverAuth and clientAuth, as a store dials too");
  }
  return Status(StatusCode::kInvalidArgument,
                "is not signed by a valid CA in " + ca + ": " + X509_verify_cert_error_string(error));
}

Status CheckOwnCertificate(SSL_CTX& context, const ClusterTlsOptions& options, NodeId node) {
  const X509& certificate = *SSL_CTX_get0_certificate(&context);
  ORRERY_RETURN_IF_ERROR(CheckValidNow(certificate));
  ORRERY_ASSIGN_OR_RETURN(const PeerIdentity holder, HolderOf(certificate));
  ORRERY_RETURN_IF_ERROR(CheckHolderMayBe(holder, node));
  // A client need not trust its own CA: users may have another one than stores.
  if (IsClientNode(node)) return Status::Ok();
  ORRERY_RETURN_IF_ERROR(CheckOwnChain(context, X509_PURPOSE_SSL_SERVER, options.ca));
  return CheckOwnChain(context, X509_PURPOSE_SSL_CLIENT, options.ca);
}

TlsIdentity::Finish FinishFor(const ClusterTlsOptions& options, NodeId node) {
  return [options, node](SSL_CTX& context) {
    SSL_CTX_set_min_proto_version(&context, TLS1_3_VERSION);
    SSL_CTX_set_ciphersuites(&context, kClusterCipherSuites);
    const Status own = CheckOwnCertificate(context, options, node);
    if (own.ok()) return own;
    return Status(own.code(), "TLS: " + options.certificate + ": the certificate " + std::string(own.message()));
  };
}

Result<TlsOptions> FilesOf(const ClusterTlsOptions& options) {
  // Without a CA, TlsIdentity would accept anybody.
  if (options.ca.empty() || options.certificate.empty() || options.key.empty()) {
    return Status(StatusCode::kInvalidArgument, "TLS needs all three files: the CA, a certificate and its key");
  }
  return TlsOptions{.certificate = options.certificate, .key = options.key, .ca = options.ca};
}

}  // namespace

Status CheckClusterTls(const ClusterTlsOptions& options, NodeId node) {
  if (options.mode == ClusterTlsMode::kOff) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const TlsOptions files, FilesOf(options));
  return TlsIdentity::Check(files, FinishFor(options, node));
}

Result<std::unique_ptr<ClusterTls>> ClusterTls::Load(const ClusterTlsOptions& options, NodeId node, Clock& clock,
                                                     Log& log) {
  ORRERY_ASSERT(options.mode != ClusterTlsMode::kOff);
  ORRERY_ASSIGN_OR_RETURN(const TlsOptions files, FilesOf(options));
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<TlsIdentity> identity,
                          TlsIdentity::Load(files, clock, log, FinishFor(options, node)));
  return std::unique_ptr<ClusterTls>(new ClusterTls(options, std::move(identity)));
}

ClusterTls::ClusterTls(ClusterTlsOptions options, std::unique_ptr<TlsIdentity> identity)
    : options_(std::move(options)), identity_(std::move(identity)) {
  ORRERY_ASSERT(RAND_bytes(secret_.data(), static_cast<int>(secret_.size())) == 1);
}

ClusterTls::~ClusterTls() = default;

std::unique_ptr<TlsChannel> ClusterTls::NewChannel(bool accepts) {
  return std::make_unique<TlsChannel>(*identity_, accepts, options_);
}

Result<PeerIdentity> ClusterTls::Authenticate(const TlsChannel& channel, NodeId node) {
  Result<PeerIdentity> holder = channel.Holder();
  const Status checked = holder.ok() ? CheckHolderMayBe(*holder, node) : holder.status();
  if (checked.ok()) return IsClientNode(node) ? *holder : PeerIdentity{.store = StoreId(node.value())};
  return Status(StatusCode::kWrongTarget, "the certificate presented " + std::string(checked.message()));
}

NodeId ClusterTls::BindClient(NodeId chosen, const PeerIdentity& holder) const {
  ORRERY_ASSERT(IsClientNode(chosen));
  const std::string name = ToString(chosen) + " " + UriOf(holder);
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  ORRERY_ASSERT(HMAC(EVP_sha256(), secret_.data(), static_cast<int>(secret_.size()),
                     reinterpret_cast<const unsigned char*>(name.data()), name.size(), digest.data(),
                     nullptr) != nullptr);
  uint64_t bound = 0;
  std::memcpy(&bound, digest.data(), sizeof(bound));
  return NodeId(kClientNodeBit | bound);
}

}  // namespace orrery
