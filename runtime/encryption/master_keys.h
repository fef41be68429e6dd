#pragma once

#include <vector>

#include "runtime/base/status.h"
#include "runtime/encryption/cipher.h"

/// Master keys, and the record in which they protect the data key of a directory or a backup location
/// (docs/internals/formats.md). Nothing here blocks or suspends, and no message quotes a key.
namespace orrery::encryption {

/// The file or object that holds the record. Whatever has one is encrypted.
inline constexpr char kKeyRecordName[] = "ENCRYPTION";
inline constexpr size_t kKeyRecordBytesMax = 4096;

/// The master keys and the entropy with which a program encrypts its data.
struct Options {
  /// The first protects new records; all open existing ones. Empty: nothing is encrypted, and what is, is refused.
  std::vector<Key> master_keys = {};
  Entropy entropy = nullptr;  ///< Required with keys.
  /// Data that was created without encryption is used as it is, instead of being refused.
  bool allows_plain = false;
};

/// One key a line, as 64 hexadecimal digits. Blank lines and those that begin with '#' are skipped. kInvalidArgument
/// names the line, or says that there is no key.
Result<std::vector<Key>> ParseMasterKeys(std::string_view text);

/// The record of `data_key` under the first master key. Requires: there is one.
Bytes WrapDataKey(const Key& data_key, const Options& options);

/// The public part of a key record: the Key::Id of its master key and of its data key.
struct KeyIds {
  Bytes master;
  Bytes data;
};
/// kCorruption; kVersionMismatch.
Result<KeyIds> ReadKeyIds(ByteView record);
/// The same errors, and kWrongTarget, which names the ids, if its master key is not among those given.
Result<Key> UnwrapDataKey(ByteView record, const Options& options);

}  // namespace orrery::encryption
