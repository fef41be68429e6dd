#pragma once

#include <sys/types.h>

#include <cstdint>
#include <ctime>
#include <string>
#include <utility>

#include "runtime/base/status.h"

namespace orrery {

/// Keeps a directory usable by its owner while an offline tool writes into it. Our files have mode 0600, so the owner
/// could not open those that another user has created. The guard either refuses that user, or gives the new files to
/// the owner. Every call blocks.
class OwnerGuard {
 public:
  /// Who may write.
  enum class Writers : uint8_t {
    kOwner,        ///< For work whose files must be usable at every moment, even after a kill.
    kOwnerOrRoot,  ///< Anybody, if the owner is root, who can use every file.
    kAnybody,      ///< For a directory that users may share.
  };

  /// Take it before the first change. The owner is that of the file `witness` in `directory` if there is one, else that
  /// of `directory`. If that does not exist either, the guard does nothing. kWrongTarget: the caller is none of
  /// `writers`.
  static Result<OwnerGuard> Take(const std::string& directory, Writers writers, const std::string& witness = ".");

  OwnerGuard(OwnerGuard&& other) noexcept
      : directory_(std::move(other.directory_)), heir_(std::exchange(other.heir_, {})), since_(other.since_) {}
  OwnerGuard& operator=(OwnerGuard&&) = delete;
  /// Hands over what is in the directory, and ignores errors.
  ~OwnerGuard();

  /// If the caller is root, gives the owner what root has written below `folder` since the guard was taken. Links are
  /// left alone. Goes on after an error, and returns the first.
  Status HandOver(const std::string& folder) const;

 private:
  struct Account {
    uid_t user = 0;
    gid_t group = 0;
  };

  OwnerGuard(std::string directory, Account heir);
  Status HandOverBelow(int folder, dev_t device, const std::string& path) const;

  std::string directory_;
  Account heir_;  ///< Root: there is nothing to hand over.
  std::time_t since_;
};

}  // namespace orrery
