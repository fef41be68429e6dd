#pragma once

#include <memory>
#include <string>

namespace orrery::encryption {
class FileKeys;
}

namespace orrery::offline {

/// The path of a data directory or of a file in it, with the keys that decrypt it.
struct StoredPath {
  std::string path;
  std::shared_ptr<const encryption::FileKeys> keys = nullptr;  ///< Null if the directory is not encrypted.

  StoredPath Below(const std::string& name) const { return {.path = path + "/" + name, .keys = keys}; }
};

}  // namespace orrery::offline
