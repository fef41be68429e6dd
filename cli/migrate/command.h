#pragma once

#include <string>
#include <vector>

namespace orrery::migrate {

/// The command line of `orrery migrate`.
struct MigrateArguments {
  std::string config_path;               ///< Empty: the default file, unless there are `directories`.
  std::vector<std::string> directories;  ///< Of stores, or of `orrery dev`.
  bool dry_run = false;
};

/// `orrery migrate`. Blocks, prints progress and errors, and returns the exit code.
int RunMigrateCommand(const MigrateArguments& arguments);

}  // namespace orrery::migrate
