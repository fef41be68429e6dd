#include "server/redis/lua/script_store.h"

#include "server/redis/lua/sha1.h"

namespace orrery {
namespace {

/// Before the first database, where the sweeper does not look.
constexpr std::string_view kScriptRows = "redis/.scripts/";
/// A row is one of these, the start timestamp of its writer, and the text.
constexpr char kLoadedScript = 'l';
constexpr char kEvaluatedScript = 'e';
constexpr uint32_t kScriptHeadBytes = 9;
/// Programs that generate scripts must not fill the disk: so many of EVAL are kept for each first byte of the digest.
constexpr size_t kEvaluatedPerBucket = 16;

RedisRange ScriptsBeginningWith(ByteView digits) {
  const Bytes begin = Bytes(kScriptRows).append(digits);
  return {.begin = begin, .end = begin + '\xff'};
}

/// Removes the oldest script of EVAL in the bucket of `sha`, if that is full.
Status MakeRoomForScript(RedisTransaction& transaction, const Bytes& sha) {
  RedisRange bucket = ScriptsBeginningWith(ByteView(sha).substr(0, 2));
  bucket.head_bytes = kScriptHeadBytes;
  ORRERY_ASSIGN_OR_RETURN(const std::vector<KeyValue> rows, transaction.Scan(bucket));
  std::multimap<uint64_t, const Bytes*> by_age;
  for (const KeyValue& row : rows) {
    if (row.value.starts_with(kEvaluatedScript)) by_age.emplace(NumberOf(ByteView(row.value).substr(1)), &row.key);
  }
  for (; by_age.size() >= kEvaluatedPerBucket; by_age.erase(by_age.begin())) {
    ORRERY_RETURN_IF_ERROR(transaction.EraseRow(*by_age.begin()->second));
  }
  return Status::Ok();
}

}  // namespace

Result<std::optional<StoredScript>> ReadScript(RedisTransaction& transaction, const Bytes& sha) {
  const RedisTransaction::Restriction unrestricted(transaction, nullptr);
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, transaction.Start());
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> row, transaction.GetRow(Bytes(kScriptRows) + sha));
  // Any transactional client may have written the row: no other text runs under this name.
  if (!row || row->size() < kScriptHeadBytes || lua::Sha1Hex(ByteView(*row).substr(kScriptHeadBytes)) != sha) {
    return std::optional<StoredScript>();
  }
  return std::optional(StoredScript{.loaded = row->front() == kLoadedScript,
                                    .uncommitted = NumberOf(ByteView(*row).substr(1)) == start.value(),
                                    .text = row->substr(kScriptHeadBytes)});
}

Status WriteScript(RedisTransaction& transaction, const Bytes& sha, const Bytes& text, bool loaded) {
  const RedisTransaction::Restriction unrestricted(transaction, nullptr);
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, transaction.Start());
  if (!loaded) ORRERY_RETURN_IF_ERROR(MakeRoomForScript(transaction, sha));
  return transaction.PutRow(Bytes(kScriptRows) + sha,
                            (loaded ? kLoadedScript : kEvaluatedScript) + NumberBytes(start.value()) + text);
}

Status EraseScripts(RedisTransaction& transaction) {
  return EraseCodeRows(transaction, kScriptRows);
}

Status EraseCodeRows(RedisTransaction& transaction, ByteView prefix) {
  const RedisTransaction::Restriction unrestricted(transaction, nullptr);
  const RedisRange all{.begin = Bytes(prefix), .end = Bytes(prefix) + '\xff', .keys_only = true};
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, transaction.Scan(all));
  const TrashOnExit free_rows(transaction.trash(), rows);
  for (const KeyValue& row : rows) ORRERY_RETURN_IF_ERROR(transaction.EraseRow(row.key));
  return Status::Ok();
}

}  // namespace orrery
