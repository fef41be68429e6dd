#pragma once

#include <CLI/CLI.hpp>
#include <string>

#include "cli/common/session.h"
#include "runtime/base/ids.h"
#include "runtime/base/status.h"

/// The option --store of `ctl store`, which takes an id or an address: scripts know a machine's name, but not the id
/// that its store was given on joining.
namespace orrery::cli {

/// The store that the option --store refers to.
struct NamedStore {
  StoreId id;
  /// It was named by its address, and has been removed. A script that is repeated has nothing left to do then.
  bool is_removed = false;
};

/// Adds the required option. `name` outlives `command`.
void AddNamedStoreOption(CLI::App& command, std::string& name);

/// An id is taken as it is. An address means the store that the placement driver has there, else the one that the
/// cluster file or --endpoints has there, else the last one that was removed from there. kNotFound if there is none;
/// errors of PdClient. Requires: the option has accepted `name`. Suspends.
Result<NamedStore> FindNamedStore(Session& session, const std::string& name);

}  // namespace orrery::cli
