#pragma once

#include <optional>
#include <span>
#include <vector>

#include "api/proto/accesspb.pb.h"
#include "runtime/base/bytes.h"
#include "workloads/requests/modelled_methods.h"

/// A model of the documented rules of access control, which shares no code with the store. Nothing here suspends.
namespace orrery {

/// A grant on the keys of the default keyspace that begin with `prefix`.
accesspb::Grant PrefixGrant(accesspb::Permission permission, accesspb::Mode mode, const Bytes& prefix);
/// Whether the grant gives `permission` on some keys of `mode`.
bool Gives(const accesspb::Grant& grant, accesspb::Permission permission, accesspb::Mode mode);

/// A permission that a request needs on a key, or on the keys [begin, end).
struct KeyNeed {
  accesspb::Permission permission;
  Bytes begin;
  std::optional<Bytes> end = std::nullopt;  ///< Empty: unbounded.
};

/// For every key and range that the request names, as it spells them.
std::vector<KeyNeed> NeedsOf(const ModelledMethod& method, const google::protobuf::Message& request);

/// Whether access control must let a request pass. `grants` are the user's in the request's keyspace, and their
/// prefixes are not empty and do not end with the byte 0xff. The user may also write some transactional keys in some
/// keyspace. `front` precedes each key of the request.
bool IsWithinGrants(std::span<const accesspb::Grant> grants, const Bytes& front, const ModelledMethod& method,
                    const google::protobuf::Message& request);

/// Whether the method takes any key from a user who has some grant, because readers must get past the locks of others.
bool ResolvesForeignLocks(StoreMethod method);

}  // namespace orrery
