#pragma once

#include <functional>
#include <string>

#include "runtime/base/status.h"
#include "runtime/encryption/key_source.h"
#include "storage/engine_options.h"

namespace orrery {
struct Runtime;
}

namespace orrery::recovery {

/// Locks the data directory of a stopped store and runs `body` on a fiber of a runtime whose disk it is, with the
/// engine options that the store last used. Blocks. Errors name `path`. Besides those of `body` and of
/// StoppedDirectory::Open: kWrongTarget for an embedded database or another user's directory, kCorruption for a damaged
/// file.
Status RunInDirectory(const std::string& path, const encryption::KeySource& key_source,
                      const std::function<Status(Runtime&, const EngineOptions&)>& body);

}  // namespace orrery::recovery
