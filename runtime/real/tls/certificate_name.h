#pragma once

#include <openssl/types.h>

#include <string>
#include <string_view>

#include "runtime/base/status.h"
#include "runtime/network.h"

/// How a certificate names its holder: by one URI among its subject alternative names, orrery://store/ID,
/// orrery://store/any or orrery://user/NAME. Nothing here suspends.
namespace orrery {

/// As PeerIdentity::store: the holder may be any store. No store can have this id.
inline constexpr StoreId kAnyStore{~uint64_t{0}};

/// kInvalidArgument, with the rule, unless `name` can name a user.
Status CheckUserName(std::string_view name);

/// "orrery://store/1", "orrery://store/any" or "orrery://user/alice".
std::string UriOf(const PeerIdentity& identity);
/// "store 1", "any store" or "user alice".
std::string ToString(const PeerIdentity& identity);

/// kInvalidArgument if the certificate has no such URI, a malformed one or several. The message continues
/// "the certificate ".
Result<PeerIdentity> HolderOf(const X509& certificate);

}  // namespace orrery
