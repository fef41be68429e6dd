#include "server/version.h"

#include "storage/store_ident.h"

namespace orrery {

std::string VersionLine(std::string_view program) {
  constexpr size_t kCommitDigits = 12;
  return std::string(program) + " " + kVersion + " (commit " + std::string(BuildCommit().substr(0, kCommitDigits)) +
         (BuildPatch().empty() ? "" : "-dirty") + ", data format " + std::to_string(StoreIdent().format) + ")";
}

}  // namespace orrery
