#pragma once

#include <cstdint>
#include <map>

#include "pd/etcd/etcd_history.h"

/// What the placement driver's log and rows hold for etcd's API (Feature::kEtcd). Numbers are varints
/// unless noted; the rows stand beside those of pd/records.h.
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
/// Formats are frozen: golden test. Nothing here suspends.
namespace orrery {

struct EtcdHead {
  uint64_t sequence = 0;  ///< Counts the commands that took effect.
  int64_t revision = 1;   ///< Rises once for each request that changes keys.
  int64_t compacted = 0;  ///< Reads and watches of earlier revisions are refused.
  int64_t swept = 0;      ///< What a compaction at this revision frees is gone. Follows `compacted` in bounded steps.

  friend bool operator==(const EtcdHead&, const EtcdHead&) = default;
};

/// The changes of a batch of requests, as the leader has evaluated them. It takes effect only on the state whose
/// sequence is one less than its own.
struct EtcdCommand {
  EtcdHead head;
  std::map<int64_t, int64_t> leases = {};  ///< TTLs in seconds by id; 0 revokes.
  EtcdHistory::Log versions = {};

  friend bool operator==(const EtcdCommand&, const EtcdCommand&) = default;
};

/// Tells them from a PdCommand, and from the rows of a PdState.
bool IsEtcdCommand(ByteView bytes);
bool IsEtcdRow(ByteView name);

Bytes EncodeEtcdCommand(const EtcdCommand& command);
/// kCorruption.
Result<EtcdCommand> DecodeEtcdCommand(ByteView bytes);

inline constexpr ByteView kEtcdHeadRow = "eh";
Bytes EtcdLeaseRow(int64_t lease);
Bytes EtcdVersionRow(EtcdPosition at);
Bytes EncodeEtcdRow(const EtcdHead& head);
Bytes EncodeEtcdRow(int64_t ttl);
Bytes EncodeEtcdRow(const EtcdVersion& version);
/// Sets the head of `into`, or adds a lease or a version to it. kCorruption, kVersionMismatch.
Status DecodeEtcdRow(ByteView name, ByteView value, EtcdCommand& into);

}  // namespace orrery
