#pragma once

#include <string>

namespace orrery::encryption {

/// Where a program finds the text of its master keys (ParseMasterKeys). At most one field is set.
struct KeySource {
  std::string file = {};
  std::string command = {};  ///< For /bin/sh; it prints the text.
  std::string text = {};

  bool empty() const { return file.empty() && command.empty() && text.empty(); }
};

}  // namespace orrery::encryption
