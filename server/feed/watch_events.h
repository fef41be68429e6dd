#pragma once

#include "api/proto/watchpb.pb.h"
#include "client/feed/change_feed.h"

namespace orrery {

/// Says a feed's event in the keys of its scope. Takes the value out of `event`. False: users are not told of it, as of
/// the rows behind a Redis key's record, which changes with them. May yield. Requires: the scope has a keyspace.
bool ToWatchEvent(const FeedScope& scope, FeedEvent& event, watchpb::Event& out);

}  // namespace orrery
