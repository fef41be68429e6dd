#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"

/// The arguments and results of the deprecated KvClient::Write and KvClient::Apply (docs/operate/upgrades.md).
namespace orrery {

/// Mutations in one batch, at most.
constexpr size_t kBatchOpsMax = 4096;

enum class WriteKind : uint8_t {
  kPut = 1,             ///< key := value.
  kDelete = 2,          ///< Removes key; ok if it is not there.
  kCompareAndSwap = 3,  ///< If key's value is `expected` (nullopt: absent), sets it to `value` (nullopt: removes).
  kBatch = 4,           ///< All mutations, atomically, in order.
};

struct Mutation {
  Bytes key;
  Bytes value;
  bool is_delete = false;

  bool operator==(const Mutation&) const = default;
};

/// One write. Which fields count depends on `kind`.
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

/// kInvalidArgument or kTooLarge naming the field that is out of its limits.
Status ValidateWrite(const WriteOp& op);

struct WriteResponse {
  bool applied = false;  ///< False only for a compare-and-swap whose expectation did not hold.
  /// For a compare-and-swap that did not apply: the value found, nullopt if absent.
  std::optional<Bytes> current;
  /// A position in the log of the key's region at or after the write; zero if no leader told it before the deadline.
  LogIndex index;

  bool operator==(const WriteResponse&) const = default;
};

}  // namespace orrery
