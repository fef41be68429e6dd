#pragma once

#include <memory>
#include <string>

namespace orrery::encryption {
class FileKeys;
}

namespace orrery::offline {

/// A data directory or a file in it, with what is needed to read it.
struct StoredPath {
  std::string path;
  std::shared_ptr<const encryption::FileKeys> keys = nullptr;  ///< Null: it is not encrypted.

  StoredPath Below(const std::string& name) const { return {.path = path + "/" + name, .keys = keys}; }
};

}  // namespace orrery::offline
