#pragma once

#include <memory>
#include <string>

#include "client/backup/object_store.h"
#include "runtime/disk.h"

namespace orrery::backup {

/// Keeps each object as a file below `folder` of `disk` ("" is its root). `disk` must outlive the store. Does not touch
/// the disk: Put creates the folders it needs.
///
/// Any number of stores may read a folder, but only one at a time may write to it, because a store's first Put into a
/// folder deletes the temporary files that an interrupted writer left there. A full disk is kNoSpace. A name cannot be
/// both an object and a folder.
std::unique_ptr<ObjectStore> NewDiskObjectStore(Disk& disk, std::string folder);

}  // namespace orrery::backup
