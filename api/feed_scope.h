#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "api/keys/keys.h"
#include "api/pd/moment.h"
#include "runtime/base/key_span.h"

namespace feedpb {
class Scope;
}

/// The keys that a change feed follows, and the cursor from which it resumes. Nothing here suspends.
namespace orrery {

/// Selects the keys that a change feed follows.
struct FeedScope {
  std::optional<Keyspace> keyspace = Keyspace();  ///< Absent means all transactional keys of the cluster.
  /// If set, the feed follows the rows of this Redis database, which lie in the default keyspace.
  std::optional<uint32_t> redis_database = {};
  Bytes prefix = {};  ///< The prefix of the followed keys, or Redis keys; empty for all.

  /// Fails with kInvalidArgument, naming the cause, if the fields are out of range or contradict each other.
  Status Validate() const;
  /// The common prefix of the followed transactional keys. Requires: the scope is valid.
  Bytes KeyPrefix() const;
  /// The row keys that are followed. The span always has an end. Requires: the scope is valid.
  KeySpan Rows() const;
};

void ToProto(const FeedScope& scope, feedpb::Scope& out);
/// Converts a scope from its wire form. Fails like FeedScope::Validate.
Result<FeedScope> FeedScopeOf(const feedpb::Scope& scope);

/// Returns the cursor from which a feed resumes with the commits after `checkpoint`: "CLUSTER:TIMESTAMP:ERA:KEYSPACE".
/// If Moment::era is zero, it is "CLUSTER:TIMESTAMP", which release 0.3.0 also reads.
std::string FeedCursor(ClusterId cluster, const Moment& checkpoint);
/// Parses the result of FeedCursor. kInvalidArgument if `cursor` is malformed or belongs to another cluster.
Result<Moment> ParseFeedCursor(ClusterId cluster, std::string_view cursor);

}  // namespace orrery
