#pragma once

#include <cstdint>
#include <map>

#include "pd/etcd/etcd_history.h"

/// The formats in which PD's log and rows store the data of etcd's API, with Feature::kEtcd. Numbers are
/// varints unless noted. The rows are stored next to those of pd/state/records.h.
///
///   head    := sequence revision compacted swept
///   version := key value (both length-prefixed) create_revision version lease
///
///   row "eh"                                        format(1) head; absent until the first change
///   row "el" lease (8, big-endian)                  format(1) ttl
///   row "ev" revision number (8 each, big-endian)   format(1) version
///
///   command := 2(1) head count { lease ttl } count { revision number version }
///
/// The formats are frozen, and a golden test checks them. Nothing here suspends.
namespace orrery {

/// The counters that describe the etcd state as a whole.
struct EtcdHead {
  uint64_t sequence = 0;  ///< The number of commands that took effect.
  int64_t revision = 1;   ///< Rises once for each request that changes keys.
  int64_t compacted = 0;  ///< Reads and watches of earlier revisions are refused.
  /// The versions that a compaction at this revision frees are removed. It follows `compacted` in bounded steps.
  int64_t swept = 0;

  friend bool operator==(const EtcdHead&, const EtcdHead&) = default;
};

/// A log entry with the changes of a batch of requests, as the leader has evaluated them. It takes effect only on the
/// state whose sequence is one less than its own.
struct EtcdCommand {
  EtcdHead head;
  std::map<int64_t, int64_t> leases = {};  ///< TTLs in seconds, by lease id. A TTL of 0 revokes the lease.
  EtcdHistory::Log versions = {};

  friend bool operator==(const EtcdCommand&, const EtcdCommand&) = default;
};

/// These distinguish etcd's commands from a PdCommand, and etcd's rows from those of a PdState.
bool IsEtcdCommand(ByteView bytes);
bool IsEtcdRow(ByteView name);

Bytes EncodeEtcdCommand(const EtcdCommand& command);
/// Fails with kCorruption if the bytes are malformed.
Result<EtcdCommand> DecodeEtcdCommand(ByteView bytes);

inline constexpr ByteView kEtcdHeadRow = "eh";
Bytes EtcdLeaseRow(int64_t lease);
Bytes EtcdVersionRow(EtcdPosition at);
Bytes EncodeEtcdRow(const EtcdHead& head);
Bytes EncodeEtcdRow(int64_t ttl);
Bytes EncodeEtcdRow(const EtcdVersion& version);
/// Decodes a row into `into`, by setting its head or adding a lease or a version. kCorruption if the row is malformed;
/// kVersionMismatch if its format is unknown.
Status DecodeEtcdRow(ByteView name, ByteView value, EtcdCommand& into);

}  // namespace orrery
