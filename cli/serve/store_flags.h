#pragma once

#include <CLI/CLI.hpp>

#include "cli/serve/store_arguments.h"

/// The command line of `orrery store` and `orrery pd`.
namespace orrery::cli {

/// Adds the flags, which depend on `arguments.only_pd`. `arguments` outlives `command`.
void AddStoreFlags(CLI::App& command, StoreArguments& arguments);

/// Completes `arguments` once `command` is parsed. Throws CLI::ValidationError for flags that do not fit together.
void FinishStoreFlags(const CLI::App& command, StoreArguments& arguments);

}  // namespace orrery::cli
