#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>

#include "cli/common/session.h"
#include "cli/kv/records.h"
#include "runtime/clock.h"

namespace orrery::cli {

/// A file of records, and how to go through it.
struct LoadOptions {
  std::string path;
  RecordFormat format;
  bool has_format = false;    ///< The user has named it.
  uint32_t concurrency = 64;  ///< Requests under way at once.
};

/// One atomic write of records with ascending keys. May suspend.
using PutRecords = std::function<Status(std::span<const Record>, Deadline)>;

/// Writes `records`, whose keys ascend, with a new `deadline` for each part. An unknown outcome is retried. What is
/// refused is tried in halves, which parts the regions and finds the key that the error names. After an unknown
/// outcome, a failure is kUnknownOutcome. Suspends.
Status PutInParts(const PutRecords& put, std::span<const Record> records, const std::function<Deadline()>& deadline,
                  Clock& clock, bool maybe_written = false);

/// Writes every record and prints how many and how fast; of several with one key the last counts. A file is checked
/// before anything is written, a pipe cannot be. Ends at the first record that is not written within the session's
/// timeout; an unknown outcome is retried until then: a put of the same value is harmless.
Status LoadFile(Session& session, const LoadOptions& options);
/// Reads every record back. kConflict counts the keys that are absent or hold another value than their last record.
Status VerifyFile(Session& session, const LoadOptions& options);

}  // namespace orrery::cli
