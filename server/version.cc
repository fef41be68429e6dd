#include "server/version.h"

#include "storage/store_ident.h"

namespace orrery {

bool IsOptimized() {
#ifdef __OPTIMIZE__
  return true;
#else
  return false;
#endif
}

std::string VersionLine(std::string_view program) {
  constexpr size_t kCommitDigits = 12;
  return std::string(program) + " " + kVersion + " (commit " + std::string(BuildCommit().substr(0, kCommitDigits)) +
         (BuildPatch().empty() ? "" : "-dirty") + ", data format " + std::to_string(StoreIdent().format) +
         (IsOptimized() ? ")" : ", unoptimized)");
}

}  // namespace orrery
