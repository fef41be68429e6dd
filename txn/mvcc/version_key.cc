#include "txn/mvcc/version_key.h"

#include "api/keys/keys.h"

namespace orrery::txn {
namespace {

constexpr size_t kTimestampBytes = 8;

}  // namespace

Bytes VersionKey(ByteView row_key, Timestamp at) {
  Bytes key;
  key.reserve(row_key.size() + kTimestampBytes);
  Encoder(key).Raw(row_key).BigEndian64(~at.value());
  return key;
}

Result<VersionKeyParts> ParseVersionKey(ByteView key) {
  if (key.size() <= kTimestampBytes) {
    return Status(StatusCode::kCorruption, "a version's key has only " + std::to_string(key.size()) + " bytes");
  }
  const size_t row_bytes = key.size() - kTimestampBytes;
  Decoder decoder(key.substr(row_bytes));
  return VersionKeyParts{.row_key = key.substr(0, row_bytes), .at = Timestamp(~decoder.BigEndian64())};
}

Result<Bytes> NextRowKey(ByteView row_key) {
  ORRERY_ASSIGN_OR_RETURN(const RowKeyParts parts, ParseRowKey(row_key));
  return RowKey(parts.mode, parts.keyspace, parts.user_key + '\0');
}

bool LiesAmongVersions(ByteView bound) {
  const Result<RowKeyParts> parts = ParseRowKey(bound);
  return parts.ok() && !parts->rest.empty();
}

}  // namespace orrery::txn
