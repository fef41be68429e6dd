#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "api/access/rights.h"
#include "api/proto/accesspb.pb.h"

namespace orrery {

/// One snapshot of the users and roles, indexed for checking requests. It is a value type, and nothing here suspends.
class UserDirectory {
 public:
  explicit UserDirectory(accesspb::Snapshot snapshot);

  const accesspb::Snapshot& snapshot() const { return snapshot_; }
  /// Returns the user with this name, or null if there is none. The directory owns the result.
  const accesspb::User* Find(std::string_view name) const;
  /// Returns the combined rights of the user's roles. A grant on a keyspace that does not exist gives nothing.
  /// Requires: `user` came from Find.
  std::shared_ptr<const Rights> RightsOf(const accesspb::User& user) const;

 private:
  void AddGrant(const accesspb::Grant& grant, Rights& rights) const;

  accesspb::Snapshot snapshot_;
  std::map<std::string, int, std::less<>> users_;  ///< Maps a user's name to its index in the policy.
  std::map<std::string, int, std::less<>> roles_;
  std::map<std::string, uint32_t, std::less<>> keyspaces_;
  /// The rights of each user by name. They are built on first use, because many users may share large roles.
  mutable std::map<std::string, std::shared_ptr<const Rights>, std::less<>> rights_;
};

}  // namespace orrery
