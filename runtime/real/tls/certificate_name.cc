#include "runtime/real/tls/certificate_name.h"

#include <openssl/x509v3.h>

#include <algorithm>
#include <charconv>
#include <memory>
#include <vector>

namespace orrery {
namespace {

constexpr std::string_view kUriScheme = "orrery:";
constexpr std::string_view kStoreUriPrefix = "orrery://store/";
constexpr std::string_view kAnyStoreUri = "orrery://store/any";
constexpr std::string_view kUserUriPrefix = "orrery://user/";
constexpr size_t kUserNameBytesMax = 48;

std::vector<std::string> OrreryUris(const X509& certificate) {
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)),
      &GENERAL_NAMES_free);
  std::vector<std::string> uris;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != GEN_URI) continue;
    std::string uri(reinterpret_cast<const char*>(ASN1_STRING_get0_data(name->d.uniformResourceIdentifier)),
                    static_cast<size_t>(ASN1_STRING_length(name->d.uniformResourceIdentifier)));
    if (uri.starts_with(kUriScheme)) uris.push_back(std::move(uri));
  }
  return uris;
}

Result<PeerIdentity> ParseHolderUri(const std::string& uri) {
  if (uri == kAnyStoreUri) return PeerIdentity{.store = kAnyStore};
  if (uri.starts_with(kUserUriPrefix)) {
    std::string user = uri.substr(kUserUriPrefix.size());
    if (CheckUserName(user).ok()) return PeerIdentity{.user = std::move(user)};
  } else if (uri.starts_with(kStoreUriPrefix)) {
    uint64_t id = 0;
    std::from_chars(uri.data() + kStoreUriPrefix.size(), uri.data() + uri.size(), id);
    PeerIdentity store{.store = StoreId(id)};
    if (id != 0 && !IsClientNode(NodeId(id)) && UriOf(store) == uri) return store;
  }
  return Status(StatusCode::kInvalidArgument, "names \"" + Printable(uri) + "\", which is neither a store nor a user");
}

}  // namespace

Status CheckUserName(std::string_view name) {
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
  };
  const auto is_allowed = [&](char c) { return is_plain(c) || c == '-' || c == '_' || c == '.'; };
  if (!name.empty() && name.size() <= kUserNameBytesMax && is_plain(name.front()) &&
      std::all_of(name.begin(), name.end(), is_allowed)) {
    return Status::Ok();
  }
  return Status(StatusCode::kInvalidArgument, "\"" + Printable(name) + "\" is no user name: 1 to " +
                                                  std::to_string(kUserNameBytesMax) +
                                                  " letters, digits and - _ . that begin with a letter or digit");
}

std::string UriOf(const PeerIdentity& identity) {
  if (identity.store == kAnyStore) return std::string(kAnyStoreUri);
  return identity.is_user() ? std::string(kUserUriPrefix) + identity.user
                            : std::string(kStoreUriPrefix) + ToString(identity.store);
}

std::string ToString(const PeerIdentity& identity) {
  if (identity.store == kAnyStore) return "any store";
  return identity.is_user() ? "user " + identity.user : "store " + ToString(identity.store);
}

Result<PeerIdentity> HolderOf(const X509& certificate) {
  const std::vector<std::string> uris = OrreryUris(certificate);
  if (uris.size() == 1) return ParseHolderUri(uris.front());
  return Status(StatusCode::kInvalidArgument,
                std::string(uris.empty() ? "names no store and no user" : "names several holders") +
                    ": it needs one subject alternative name URI:orrery://store/ID, URI:orrery://store/any or "
                    "URI:orrery://user/NAME");
}

}  // namespace orrery
