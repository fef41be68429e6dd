#pragma once

#include <memory>

#include "client/backup/object_store.h"
#include "runtime/encryption/master_keys.h"

namespace orrery::backup {

/// `below` itself if the location is to be used without encryption, else a store on it that encrypts and authenticates
/// every object, and the digests in their names (docs/internals/formats.md). A location without backups is encrypted if
/// there are keys, and gets its key record with the first Put. Get fails with kCorruption for a changed object. Changes
/// nothing. Blocks.
///
/// kWrongTarget: the right key is not given; or keys are, and the location has plain backups and is not allowed to.
/// kCorruption: the record is lost; also from Put, if it is gone or was replaced since. The errors of UnwrapDataKey and
/// of `below`.
Result<std::unique_ptr<ObjectStore>> UnlockStore(std::unique_ptr<ObjectStore> below,
                                                 const encryption::Options& options);

/// Puts the key record of a backup location or data directory under the first master key, and returns the ids that it
/// had. Atomic; whoever has it open is not disturbed. kNotFound if it has no record; errors as UnlockStore. Blocks.
Result<encryption::KeyIds> RotateMasterKey(ObjectStore& store, const encryption::Options& options);
/// The record. kNotFound; kCorruption; the errors of `store`. Blocks.
Result<Bytes> ReadKeyRecord(ObjectStore& store);

}  // namespace orrery::backup
