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

std::string ShortCommit() {
  constexpr size_t kCommitDigits = 12;
  return std::string(BuildCommit().substr(0, kCommitDigits)) + (BuildPatch().empty() ? "" : "-dirty");
}

std::string VersionLine(std::string_view program) {
  return std::string(program) + " " + kVersion + " (commit " + ShortCommit() + ", data format " +
         std::to_string(StoreIdent().format) + (IsOptimized() ? ")" : ", unoptimized)");
}

}  // namespace orrery
