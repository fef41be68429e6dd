#pragma once

#include <string>

#include "runtime/encryption/key_source.h"
#include "runtime/encryption/master_keys.h"

namespace orrery::encryption {

/// Fills `out` with random bytes from the operating system. It implements Entropy.
void OsEntropy(std::span<char> out);

/// The keys of `source`, with OsEntropy; none if it is empty. Blocks, for a command up to a minute. kInvalidArgument:
/// more than one source, a file that cannot be read, or malformed text. kUnavailable: the command has failed, or
/// has printed anything but keys.
Result<Options> LoadKeys(const KeySource& source);

/// What EncryptedDisk::Unlock says of a directory of this machine; ok if there is none. Changes nothing. Blocks.
Status CheckKeys(const std::string& directory, const Options& options);

/// For a tool that opens `directory` with a process: `options` such that it stays under its present master key, or
/// without encryption. Blocks.
Options LeavingAsItIs(const std::string& directory, Options options);

}  // namespace orrery::encryption
