#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "cli/inspect/print.h"
#include "txn/mvcc/records.h"

/// Formats keys and records for the subcommands. Text is escaped and may be truncated; JSON is exact.
namespace orrery::inspect {

/// As `kv scan` cuts values.
inline constexpr size_t kValueTextBytes = 200;

/// Counts the rows of a streamed answer against --limit, and notices when standard output is lost.
class RowLimit {
 public:
  explicit RowLimit(const InspectArguments& arguments) : json_(arguments.json), left_(arguments.limit) {}

  /// Whether to print one more row. If not, the answer ends.
  bool Admit();
  /// Says so if rows were left out. kIoError if the output is incomplete.
  Status Finish() const;

 private:
  bool json_;
  std::optional<uint64_t> left_;
  bool has_more_ = false;
};

void PrintJsonLine(const nlohmann::json& json);
/// To standard error.
void PrintNote(const std::string& text);

/// "2026-11-21T09:30:00.250Z".
std::string TimeText(uint64_t ms_since_1970);
/// What the key of a stored row means: "raw alice", "txn bob @17", "region 2 entry 9". Never fails.
std::string PlaceText(std::optional<ColumnFamily> family, ByteView key);
/// Sets "kind", "keyspace", "key" and, of a version, "timestamp". Only "stored_key" if `row_key` is no row key.
void SetRowKey(nlohmann::json& object, ByteView row_key);

std::string LockText(const txn::LockRecord& lock);
nlohmann::json LockJson(const txn::LockRecord& lock);
std::string CommitText(const txn::CommitRecord& record);
nlohmann::json CommitJson(const txn::CommitRecord& record);

}  // namespace orrery::inspect
