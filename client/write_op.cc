#include "client/write_op.h"

#include "api/limits.h"

namespace orrery {

WriteOp WriteOp::Put(Bytes key, Bytes value) {
  return {.kind = WriteKind::kPut, .key = std::move(key), .value = std::move(value)};
}

WriteOp WriteOp::Delete(Bytes key) {
  return {.kind = WriteKind::kDelete, .key = std::move(key)};
}

WriteOp WriteOp::CompareAndSwap(Bytes key, std::optional<Bytes> expected, std::optional<Bytes> desired) {
  return {.kind = WriteKind::kCompareAndSwap,
          .key = std::move(key),
          .value = std::move(desired),
          .expected = std::move(expected)};
}

WriteOp WriteOp::Batch(std::vector<Mutation> mutations) {
  return {.kind = WriteKind::kBatch, .batch = std::move(mutations)};
}

Status ValidateWrite(const WriteOp& op) {
  if (op.kind < WriteKind::kPut || op.kind > WriteKind::kBatch) {
    return Status(StatusCode::kInvalidArgument, "unknown kind of write");
  }
  if (op.kind != WriteKind::kBatch) {
    ORRERY_RETURN_IF_ERROR(ValidateKey(op.key));
    if (op.kind == WriteKind::kPut && !op.value) return Status(StatusCode::kInvalidArgument, "put has no value");
    if (op.value) ORRERY_RETURN_IF_ERROR(ValidateValue(*op.value));
    return op.expected ? ValidateValue(*op.expected).Wrap("expected") : Status::Ok();
  }
  if (op.batch.empty()) return Status(StatusCode::kInvalidArgument, "batch is empty");
  if (op.batch.size() > kBatchOpsMax) {
    return Status(StatusCode::kTooLarge, "batch has " + std::to_string(op.batch.size()) + " operations, at most " +
                                             std::to_string(kBatchOpsMax) + " are allowed");
  }
  BatchLimit limit;
  for (const Mutation& mutation : op.batch) ORRERY_RETURN_IF_ERROR(limit.Add(mutation.key, mutation.value));
  return Status::Ok();
}

}  // namespace orrery
