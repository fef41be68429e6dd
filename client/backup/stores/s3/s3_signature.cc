#include "client/backup/stores/s3/s3_signature.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include "runtime/base/hex.h"

namespace orrery::backup {
namespace {

Bytes HmacSha256(ByteView key, ByteView data) {
  Bytes digest(SHA256_DIGEST_LENGTH, '\0');
  const unsigned char* done =
      HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), reinterpret_cast<const unsigned char*>(data.data()),
           data.size(), reinterpret_cast<unsigned char*>(digest.data()), nullptr);
  ORRERY_ASSERT(done != nullptr);
  return digest;
}

std::string PercentEncoded(std::string_view text) {
  std::string encoded;
  for (const char c : text) {
    const bool unreserved = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
                            c == '.' || c == '_' || c == '~';
    encoded += unreserved ? std::string(1, c) : fmt::format("%{:02X}", static_cast<uint8_t>(c));
  }
  return encoded;
}

}  // namespace

std::string Sha256Hex(ByteView data) {
  Bytes digest(SHA256_DIGEST_LENGTH, '\0');
  const int done = EVP_Digest(data.data(), data.size(), reinterpret_cast<unsigned char*>(digest.data()), nullptr,
                              EVP_sha256(), nullptr);
  ORRERY_ASSERT(done == 1);
  return Hex(digest);
}

std::string CanonicalQuery(const std::map<std::string, std::string>& parameters) {
  std::string query;
  for (const auto& [name, value] : parameters) {
    query += fmt::format("{}{}={}", query.empty() ? "" : "&", name, PercentEncoded(value));
  }
  return query;
}

std::vector<std::string> SignS3Request(const S3SignedParts& request, const S3Credentials& credentials) {
  const std::string moment = fmt::format("{:%Y%m%dT%H%M%SZ}", fmt::gmtime(request.time));
  const std::string_view day = std::string_view(moment).substr(0, 8);
  std::map<std::string_view, std::string_view> headers = {
      {"host", request.host}, {"x-amz-content-sha256", request.payload_hash}, {"x-amz-date", moment}};
  if (!credentials.session_token.empty()) headers["x-amz-security-token"] = credentials.session_token;

  std::vector<std::string> lines;
  std::string canonical_headers;
  std::string names;
  for (const auto& [name, value] : headers) {
    lines.push_back(fmt::format("{}: {}", name, value));
    canonical_headers += fmt::format("{}:{}\n", name, value);
    names += fmt::format("{}{}", names.empty() ? "" : ";", name);
  }
  const std::string canonical_request = fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, request.path,
                                                    request.query, canonical_headers, names, request.payload_hash);
  const std::string scope = fmt::format("{}/{}/s3/aws4_request", day, request.region);
  const std::string to_sign = fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", moment, scope, Sha256Hex(canonical_request));

  Bytes key = "AWS4" + credentials.secret_access_key;
  for (const ByteView part : {day, request.region, ByteView("s3"), ByteView("aws4_request")})
    key = HmacSha256(key, part);
  lines.push_back(fmt::format("authorization: AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}",
                              credentials.access_key_id, scope, names, Hex(HmacSha256(key, to_sign))));
  return lines;
}

}  // namespace orrery::backup
