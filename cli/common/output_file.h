#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "runtime/base/status.h"

namespace orrery::cli {

struct Session;

/// Whether the content of an output file comes from encrypted storage.
enum class DataSource : uint8_t { kPlain, kEncrypted };

/// Of what is read from a cluster. Unless its file says that it is encrypted, the stores are asked: they take keys as
/// flags too, and --endpoints needs no file. Suspends for at most a second.
DataSource SourceOf(Session& session);

/// The one way in which a command writes a file that the user has named. Replaces the content. A new file gets mode
/// 0600, and an existing one keeps its mode. Warns if the source is encrypted. kIoError names the file. Blocks.
Status WriteOutputFile(const std::string& path, std::string_view content, DataSource source);

/// Says on standard error that `place` holds encrypted data in plain text.
void WarnOfPlainCopy(const std::string& place);

}  // namespace orrery::cli
