#pragma once

#include "api/proto/watchpb.pb.h"
#include "client/feed/change_feed.h"

namespace orrery {

/// Converts a feed's event to the watch protocol, with keys relative to `scope`, and moves the value out of `event`.
/// Returns false for an event that users do not see, such as a change to the rows behind a Redis key's record, which
/// changes along with them. May yield. Requires: the scope has a keyspace.
bool ToWatchEvent(const FeedScope& scope, FeedEvent& event, watchpb::Event& out);

}  // namespace orrery
