#pragma once

#include "cli/common/commands.h"

namespace orrery::cli {

/// Adds `orrery completion SHELL`. Its scripts ask the program for the candidates, so they never go out of date.
void AddCompletionCommand(CLI::App& app, Action& action);

}  // namespace orrery::cli
