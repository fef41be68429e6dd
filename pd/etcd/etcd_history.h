#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/function_ref.h"

namespace orrery {

/// The position of one change in the order of all changes of keys.
struct EtcdPosition {
  int64_t revision = 0;
  uint64_t number = 0;  ///< The index of the change within its revision, from 0.

  auto operator<=>(const EtcdPosition&) const = default;
};

/// One version of a key: the result of a put or a deletion.
struct EtcdVersion {
  Bytes key;
  Bytes value = {};
  int64_t create_revision = 0;
  int64_t version = 0;  ///< The number of puts since the key was created; 0 for a deletion.
  int64_t lease = 0;    ///< The id of the key's lease; 0 if it has none.

  bool is_deletion() const { return version == 0; }
  /// The bytes that this version counts against the size limits: its key, its value and an estimated overhead.
  size_t cost() const { return key.size() + value.size() + kOverheadBytes; }
  size_t key_cost() const { return key.size() + kOverheadBytes; }

  static constexpr size_t kOverheadBytes = 64;

  friend bool operator==(const EtcdVersion&, const EtcdVersion&) = default;
};

/// A key or a range of keys, as etcd's requests name them. It does not own its bytes.
struct EtcdRange {
  ByteView begin;
  /// The exclusive end. If it is empty, the range is the key `begin`. A single zero byte means that there is no end.
  ByteView end;

  bool is_open() const { return end == ByteView("\0", 1); }
  bool Contains(ByteView key) const { return end.empty() ? key == begin : key >= begin && (is_open() || key < end); }
};

/// The stored versions of etcd's keys, indexed by position and by key. It is a plain value, and nothing suspends. A
/// pointer to an entry is valid until that entry is removed.
class EtcdHistory {
 public:
  using Log = std::map<EtcdPosition, EtcdVersion>;
  using Entry = Log::value_type;
  using Index = std::map<Bytes, std::vector<EtcdPosition>, std::less<>>;

  const Log& log() const { return log_; }
  const Index& index() const { return index_; }
  /// The sum of all versions' costs.
  size_t cost() const { return cost_; }

  /// The key's newest version up to `revision`, which may be a deletion; null if there is none.
  const Entry* Find(ByteView key, int64_t revision) const;
  /// Returns the newest version up to `revision` among `positions`, which is a key's list in index(); null if none.
  const Entry* Find(const std::vector<EtcdPosition>& positions, int64_t revision) const;

  /// Requires: `at` is after every position so far.
  void Append(EtcdPosition at, EtcdVersion version);
  /// Removes `revision` and all later ones.
  void Truncate(int64_t revision);
  /// Removes the versions before revision `to` that a read at `to` does not see. Examines only the keys changed since
  /// revision `from`, which is the `to` of the previous call.
  void Sweep(int64_t from, int64_t to, FunctionRef<void(EtcdPosition)> on_removed);

 private:
  void Erase(EtcdPosition at);

  Log log_;
  Index index_;
  size_t cost_ = 0;
};

}  // namespace orrery
