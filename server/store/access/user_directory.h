#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "api/proto/accesspb.pb.h"
#include "api/rights.h"

namespace orrery {

/// One snapshot of the policy in the form in which requests are checked. A value; nothing here suspends.
class UserDirectory {
 public:
  explicit UserDirectory(accesspb::Snapshot snapshot);

  const accesspb::Snapshot& snapshot() const { return snapshot_; }
  /// Null if there is no such user. Owned by the directory.
  const accesspb::User* Find(std::string_view name) const;
  /// Requires: `user` came from Find. A grant on a keyspace that does not exist gives nothing.
  std::shared_ptr<const Rights> RightsOf(const accesspb::User& user) const;

 private:
  void AddGrant(const accesspb::Grant& grant, Rights& rights) const;

  accesspb::Snapshot snapshot_;
  std::map<std::string, int, std::less<>> users_;  ///< Positions in the policy, like the next.
  std::map<std::string, int, std::less<>> roles_;
  std::map<std::string, uint32_t, std::less<>> keyspaces_;
  /// Built on first use: many users may share large roles.
  mutable std::map<std::string, std::shared_ptr<const Rights>, std::less<>> rights_;
};

}  // namespace orrery
