#include "txn/mvcc/records.h"

#include "runtime/base/assert.h"

namespace orrery::txn {
namespace {

constexpr uint8_t kLockVersion = 1;

// Flags of a lock.
constexpr uint8_t kLockAsyncCommit = 1;
constexpr uint8_t kLockHasValue = 2;
constexpr uint8_t kLockHasSecondaries = 4;
constexpr uint8_t kLockHasLastChange = 8;
constexpr uint8_t kLockFlags = 15;

// The head of a commit record.
constexpr uint8_t kCommitKind = 3;
constexpr uint8_t kCommitOverlappedRollback = 4;
constexpr uint8_t kCommitHasValue = 8;
constexpr uint8_t kCommitHasLastChange = 16;
constexpr uint8_t kCommitBits = 31;

Status Malformed(std::string_view what) {
  return Status(StatusCode::kCorruption, std::string(what));
}

void EncodeLastChange(const LastChange& change, Encoder& encoder) {
  encoder.Fixed64(change.commit.value()).Varint(change.versions);
}

LastChange DecodeLastChange(Decoder& decoder) {
  const Timestamp commit(decoder.Fixed64());
  return LastChange{.commit = commit, .versions = decoder.Varint()};
}

Status DecodeSecondaries(Decoder& decoder, LockRecord& lock) {
  const uint64_t count = decoder.Varint();
  // A byte at least for each: a malicious count must not reserve memory.
  if (count > decoder.remaining()) return Malformed("lock: more secondaries than its bytes can hold");
  lock.secondaries.reserve(count);
  for (uint64_t i = 0; i < count && decoder.ok(); ++i) lock.secondaries.emplace_back(decoder.LengthPrefixed());
  return Status::Ok();
}

}  // namespace

Bytes Encode(const LockRecord& lock) {
  ORRERY_ASSERT(!lock.value || lock.value->size() <= kShortValueMax);
  ORRERY_ASSERT(!lock.value || lock.kind == LockKind::kPut);
  Bytes bytes;
  uint8_t flags = lock.async_commit ? kLockAsyncCommit : 0;
  if (lock.value) flags |= kLockHasValue;
  if (!lock.secondaries.empty()) flags |= kLockHasSecondaries;
  if (lock.last_change) flags |= kLockHasLastChange;
  Encoder encoder(bytes);
  encoder.Fixed8(kLockVersion).Fixed8(static_cast<uint8_t>(lock.kind)).Fixed8(flags).LengthPrefixed(lock.primary);
  encoder.Fixed64(lock.start.value()).Varint(lock.ttl_ms).Fixed64(lock.for_update.value());
  encoder.Varint(lock.transaction_size).Fixed64(lock.min_commit.value());
  if (lock.value) encoder.LengthPrefixed(*lock.value);
  if (!lock.secondaries.empty()) {
    encoder.Varint(lock.secondaries.size());
    for (const Bytes& secondary : lock.secondaries) encoder.LengthPrefixed(secondary);
  }
  if (lock.last_change) EncodeLastChange(*lock.last_change, encoder);
  return bytes;
}

Result<LockRecord> DecodeLock(ByteView bytes) {
  Decoder decoder(bytes);
  const uint8_t version = decoder.Fixed8();
  if (decoder.ok() && version != kLockVersion) {
    return Status(StatusCode::kVersionMismatch, "lock has format " + std::to_string(version) + ", known is 1");
  }
  LockRecord lock;
  const uint8_t kind = decoder.Fixed8();
  if (kind > static_cast<uint8_t>(LockKind::kPessimistic)) return Malformed("lock: unknown kind");
  lock.kind = static_cast<LockKind>(kind);
  const uint8_t flags = decoder.Fixed8();
  if ((flags & ~kLockFlags) != 0) return Malformed("lock: unknown flags");
  lock.async_commit = (flags & kLockAsyncCommit) != 0;
  lock.primary = decoder.LengthPrefixed();
  lock.start = Timestamp(decoder.Fixed64());
  lock.ttl_ms = decoder.Varint();
  lock.for_update = Timestamp(decoder.Fixed64());
  lock.transaction_size = decoder.Varint();
  lock.min_commit = Timestamp(decoder.Fixed64());
  if ((flags & kLockHasValue) != 0) lock.value = decoder.LengthPrefixed();
  if ((flags & kLockHasSecondaries) != 0) ORRERY_RETURN_IF_ERROR(DecodeSecondaries(decoder, lock));
  if ((flags & kLockHasLastChange) != 0) lock.last_change = DecodeLastChange(decoder);
  ORRERY_RETURN_IF_ERROR(decoder.Finish("lock"));
  return lock;
}

Bytes Encode(const CommitRecord& commit) {
  ORRERY_ASSERT(!commit.value || commit.value->size() <= kShortValueMax);
  ORRERY_ASSERT(!commit.value || commit.kind == CommitKind::kPut);
  constexpr size_t kFieldBytesMax = 32;
  Bytes bytes;
  if (commit.value) bytes.reserve(kFieldBytesMax + commit.value->size());
  uint8_t head = static_cast<uint8_t>(commit.kind);
  if (commit.overlapped_rollback) head |= kCommitOverlappedRollback;
  if (commit.value) head |= kCommitHasValue;
  if (commit.last_change) head |= kCommitHasLastChange;
  Encoder encoder(bytes);
  encoder.Fixed8(head).Fixed64(commit.start.value());
  if (commit.value) encoder.LengthPrefixed(*commit.value);
  if (commit.last_change) EncodeLastChange(*commit.last_change, encoder);
  return bytes;
}

Result<CommitRecord> DecodeCommit(ByteView bytes) {
  Decoder decoder(bytes);
  const uint8_t head = decoder.Fixed8();
  if ((head & ~kCommitBits) != 0) return Malformed("commit record: unknown format");
  CommitRecord commit;
  commit.kind = static_cast<CommitKind>(head & kCommitKind);
  commit.overlapped_rollback = (head & kCommitOverlappedRollback) != 0;
  commit.start = Timestamp(decoder.Fixed64());
  if ((head & kCommitHasValue) != 0) commit.value = decoder.LengthPrefixed();
  if ((head & kCommitHasLastChange) != 0) commit.last_change = DecodeLastChange(decoder);
  ORRERY_RETURN_IF_ERROR(decoder.Finish("commit record"));
  return commit;
}

}  // namespace orrery::txn
