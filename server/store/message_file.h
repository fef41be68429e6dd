#pragma once

#include <string_view>

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"

/// Small files of a data directory that hold one protobuf message: a format byte, the message, and the CRC-32C of both.
/// The functions block, and return the errors of Disk.
namespace orrery {

class Disk;

/// Returns the serialized message. kNotFound, kCorruption, or kVersionMismatch for an unknown format.
Result<Bytes> ReadMessageFile(Disk& disk, std::string_view name);
/// Replaces the file durably.
Status WriteMessageFile(Disk& disk, std::string_view name, ByteView message);

}  // namespace orrery
