#include "cli/inspect/print_rows.h"

#include <array>
#include <ctime>

#include "api/keys/raw_family.h"
#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "runtime/base/escape.h"

namespace orrery::inspect {
namespace {

const char* ModeName(KeyMode mode) {
  return mode == KeyMode::kRaw ? "raw" : "txn";
}

const char* LockKindName(txn::LockKind kind) {
  constexpr std::array kNames = {"put", "delete", "lock", "pessimistic"};
  return kNames.at(static_cast<size_t>(kind));
}

const char* CommitKindName(txn::CommitKind kind) {
  constexpr std::array kNames = {"put", "delete", "lock", "rollback"};
  return kNames.at(static_cast<size_t>(kind));
}

const char* RaftTagName(RaftTag tag) {
  constexpr std::array kNames = {"hard state", "log state", "apply state", "region record", "extra record"};
  return kNames.at(static_cast<size_t>(tag) - static_cast<size_t>(RaftTag::kHardState));
}

std::optional<RowKeyParts> AsRowKey(ByteView key) {
  Result<RowKeyParts> parts = ParseRowKey(WithoutRawFamily(key));
  if (!parts.ok() || (!parts->rest.empty() && parts->rest.size() != kVersionBytes)) return std::nullopt;
  return *std::move(parts);
}

std::string ValueSuffix(const std::optional<Bytes>& value) {
  return value ? ", value " + Printable(*value, kValueTextBytes) : "";
}

}  // namespace

bool RowLimit::Admit() {
  has_more_ = left_ == 0;
  if (has_more_ || !cli::OutputStatus().ok()) return false;
  if (left_) --*left_;
  return true;
}

Status RowLimit::Finish() const {
  if (has_more_ && json_) PrintJsonLine({{"more", true}});
  if (has_more_) PrintNote("more; raise --limit");
  return cli::OutputStatus();
}

void PrintJsonLine(const nlohmann::json& json) {
  cli::Print("{}\n", cli::DumpJson(json));
}

void PrintNote(const std::string& text) {
  std::fflush(stdout);
  cli::Print(stderr, "({})\n", EscapeLine(text));
}

std::string TimeText(uint64_t ms_since_1970) {
  const auto whole = static_cast<std::time_t>(ms_since_1970 / 1000);
  std::tm utc = {};
  if (::gmtime_r(&whole, &utc) == nullptr) return std::to_string(ms_since_1970) + " ms";
  std::array<char, 64> text = {};
  const size_t length = std::strftime(text.data(), text.size(), "%FT%T", &utc);
  return fmt::format("{}.{:03}Z", std::string_view(text.data(), length), ms_since_1970 % 1000);
}

std::string PlaceText(std::optional<ColumnFamily> family, ByteView key) {
  if (family == ColumnFamily::kRaft) {
    const Result<RaftKey> raft = DecodeRaftKey(key);
    if (!raft.ok()) return Printable(key, SIZE_MAX);
    const std::string what = raft->tag == RaftTag::kEntry ? "entry " + ToString(raft->index) : RaftTagName(raft->tag);
    return "region " + ToString(raft->region) + " " + what;
  }
  const std::optional<RowKeyParts> row = family == ColumnFamily::kMeta ? std::nullopt : AsRowKey(key);
  if (!row) return Printable(key, SIZE_MAX);
  std::string text = fmt::format("{} {}", ModeName(row->mode), Printable(row->user_key, SIZE_MAX));
  if (row->keyspace.id != 0) text += fmt::format(" (keyspace {})", row->keyspace.id);
  if (const RawFamily raw = RawFamilyOf(key); raw != RawFamily::kDefault)
    text += fmt::format(" [{}]", RawFamilyName(raw));
  return row->rest.empty() ? text : text + " @" + ToString(txn::ParseVersionKey(key)->at);
}

void SetRowKey(nlohmann::json& object, ByteView row_key) {
  const std::optional<RowKeyParts> row = AsRowKey(row_key);
  if (!row) return cli::SetBytes(object, "stored_key", row_key);
  object["kind"] = ModeName(row->mode);
  object["keyspace"] = row->keyspace.id;
  cli::SetBytes(object, "key", row->user_key);
  if (const RawFamily raw = RawFamilyOf(row_key); raw != RawFamily::kDefault)
    object["column_family"] = RawFamilyName(raw);
  if (!row->rest.empty()) object["timestamp"] = txn::ParseVersionKey(row_key)->at.value();
}

std::string LockText(const txn::LockRecord& lock) {
  return fmt::format("{} by transaction {}, primary {}, ttl {} ms{}{}", LockKindName(lock.kind), lock.start.value(),
                     PlaceText(ColumnFamily::kLock, lock.primary), lock.ttl_ms,
                     lock.async_commit ? ", async commit" : "", ValueSuffix(lock.value));
}

nlohmann::json LockJson(const txn::LockRecord& lock) {
  nlohmann::json json = {{"type", LockKindName(lock.kind)},
                         {"start_ts", lock.start.value()},
                         {"ttl_ms", lock.ttl_ms},
                         {"for_update_ts", lock.for_update.value()},
                         {"min_commit_ts", lock.min_commit.value()},
                         {"async_commit", lock.async_commit}};
  SetRowKey(json["primary"], lock.primary);
  for (const Bytes& secondary : lock.secondaries) SetRowKey(json["secondaries"].emplace_back(), secondary);
  if (lock.value) cli::SetBytes(json, "value", *lock.value);
  return json;
}

std::string CommitText(const txn::CommitRecord& record) {
  return fmt::format("{} by transaction {}{}{}", CommitKindName(record.kind), record.start.value(),
                     record.overlapped_rollback ? ", also a rollback" : "", ValueSuffix(record.value));
}

nlohmann::json CommitJson(const txn::CommitRecord& record) {
  nlohmann::json json = {{"type", CommitKindName(record.kind)}, {"start_ts", record.start.value()}};
  if (record.overlapped_rollback) json["overlapped_rollback"] = true;
  if (record.value) cli::SetBytes(json, "value", *record.value);
  return json;
}

}  // namespace orrery::inspect
