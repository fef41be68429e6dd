#pragma once

#include <string>

#include "api/proto/watchpb.pb.h"
#include "cli/common/commands.h"

namespace orrery::cli {

inline constexpr char kNoFeedWithoutDriver[] =
    "the cluster has no placement driver, so it has only raw keys, which have no feed";

/// Adds `orrery watch`.
void AddWatchCommand(CLI::App& app, Action& action);

/// The line that it prints for an event, with its newline.
std::string WatchLine(const watchpb::Event& event);

}  // namespace orrery::cli
