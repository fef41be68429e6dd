#pragma once

#include <memory>

#include "client/backup/object_store.h"
#include "runtime/encryption/master_keys.h"

namespace orrery::backup {

/// Returns a store on top of `below` that encrypts and authenticates every object, and the digests in their names
/// (docs/internals/formats.md). Returns `below` itself if the location is to be used without encryption. A location
/// without backups is encrypted if `options` has keys, and gets its key record with the first Put. Get fails with
/// kCorruption for a modified object. This call changes nothing. Blocks.
///
/// Fails with kWrongTarget if the right key is not given, or if keys are given for a location with plain backups and
/// `options` forbid those. Fails with kCorruption if the key record is lost, and so does Put if it is removed or
/// replaced later. Also returns the errors of UnwrapDataKey and of `below`.
Result<std::unique_ptr<ObjectStore>> UnlockStore(std::unique_ptr<ObjectStore> below,
                                                 const encryption::Options& options);

/// Re-encrypts the key record of a backup location or data directory with the first master key, and returns its
/// previous key ids. It is atomic, and does not disturb current users. kNotFound if there is no record; other errors as
/// for UnlockStore. Blocks.
Result<encryption::KeyIds> RotateMasterKey(ObjectStore& store, const encryption::Options& options);
/// Reads the key record of `store`. kNotFound if there is none; kCorruption; the errors of `store`. Blocks.
Result<Bytes> ReadKeyRecord(ObjectStore& store);

}  // namespace orrery::backup
