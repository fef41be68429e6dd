#pragma once

#include <functional>
#include <string>

#include "client/backup/restore.h"
#include "client/backup/stores/location.h"

/// Implements `--embedded DIR` of `backup create` and `restore`. Both functions block, print their error and return the
/// exit code. On success they call `print` with the result and the elapsed seconds.
namespace orrery::cli {

int BackUpEmbedded(const std::string& path, const backup::LocationOptions& location, const backup::BackupChoice& choice,
                   const backup::JobOptions& job, const std::function<void(const backup::Manifest&, double)>& print);
/// An empty `id` stands for the newest backup. The database gets the keys of `location`, unless it is to be `plain`.
int RestoreEmbedded(const std::string& path, bool plain, const backup::LocationOptions& location, const std::string& id,
                    const backup::JobOptions& job,
                    const std::function<void(const backup::Manifest&, const backup::RestoreReport&, double)>& print);

}  // namespace orrery::cli
