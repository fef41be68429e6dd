#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"

/// The arguments and results of the deprecated KvClient::Write and KvClient::Apply (docs/operate/upgrades.md).
namespace orrery {

/// The maximum number of mutations in one batch.
constexpr size_t kBatchOpsMax = 4096;

/// The operation that a WriteOp performs.
enum class WriteKind : uint8_t {
  kPut = 1,             ///< Sets `key` to `value`.
  kDelete = 2,          ///< Removes `key`, and succeeds even if it is absent.
  kCompareAndSwap = 3,  ///< Sets `key` to `value` if it holds `expected`. In both, nullopt means absent.
  kBatch = 4,           ///< Applies all mutations of `batch` atomically, in order.
};

/// One put or delete in a batch.
struct Mutation {
  Bytes key;
  Bytes value;
  bool is_delete = false;

  bool operator==(const Mutation&) const = default;
};

/// One write to raw keys. `kind` determines which of the other fields are used.
struct WriteOp {
  WriteKind kind = WriteKind::kPut;
  Bytes key;
  std::optional<Bytes> value;
  std::optional<Bytes> expected;
  std::vector<Mutation> batch;

  static WriteOp Put(Bytes key, Bytes value);
  static WriteOp Delete(Bytes key);
  static WriteOp CompareAndSwap(Bytes key, std::optional<Bytes> expected, std::optional<Bytes> desired);
  static WriteOp Batch(std::vector<Mutation> mutations);

  bool operator==(const WriteOp&) const = default;
};

/// Checks a write's limits. Fails with kInvalidArgument or kTooLarge, naming the field that exceeds them.
Status ValidateWrite(const WriteOp& op);

/// The result of a WriteOp.
struct WriteResponse {
  bool applied = false;  ///< False only for a compare-and-swap whose expectation did not hold.
  /// For a compare-and-swap that did not apply: the value found, nullopt if absent.
  std::optional<Bytes> current;
  /// An index in the Raft log of the key's region, at or after the write. Zero if no leader reported one in time.
  LogIndex index;

  bool operator==(const WriteResponse&) const = default;
};

}  // namespace orrery
