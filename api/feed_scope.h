#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "api/keys.h"
#include "api/moment.h"
#include "runtime/base/key_span.h"

namespace feedpb {
class Scope;
}

/// Which keys a change feed follows, and where it stands. Nothing here suspends.
namespace orrery {

struct FeedScope {
  std::optional<Keyspace> keyspace = Keyspace();  ///< Absent: all transactional keys of the cluster.
  std::optional<uint32_t> redis_database = {};    ///< Set: the rows of its Redis keys, in the default keyspace.
  Bytes prefix = {};                              ///< Of the keys, or of the Redis keys.

  /// kInvalidArgument naming the cause.
  Status Validate() const;
  /// What its transactional keys begin with. Requires: it is valid.
  Bytes KeyPrefix() const;
  /// Its row keys; the span has an end. Requires: it is valid.
  KeySpan Rows() const;
};

void ToProto(const FeedScope& scope, feedpb::Scope& out);
/// The errors of Validate.
Result<FeedScope> FeedScopeOf(const feedpb::Scope& scope);

/// "CLUSTER:TIMESTAMP:ERA:KEYSPACE", or without an era "CLUSTER:TIMESTAMP", which release 085b90f reads too. A feed
/// resumes with the commits after `checkpoint`.
std::string FeedCursor(ClusterId cluster, const Moment& checkpoint);
/// kInvalidArgument: it is no cursor, or one of another cluster.
Result<Moment> ParseFeedCursor(ClusterId cluster, std::string_view cursor);

}  // namespace orrery
