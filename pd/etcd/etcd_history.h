#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/function_ref.h"

namespace orrery {

/// Orders all changes of keys.
struct EtcdPosition {
  int64_t revision = 0;
  uint64_t number = 0;  ///< Within the revision, from 0.

  auto operator<=>(const EtcdPosition&) const = default;
};

/// What one change made of a key.
struct EtcdVersion {
  Bytes key;
  Bytes value = {};
  int64_t create_revision = 0;
  int64_t version = 0;  ///< Counts the puts since the key was created; 0 for a deletion.
  int64_t lease = 0;    ///< 0: none.

  bool is_deletion() const { return version == 0; }
  /// Bytes that it counts against the limits: its key and value, and an estimate of the rest.
  size_t cost() const { return key.size() + value.size() + kOverheadBytes; }
  size_t key_cost() const { return key.size() + kOverheadBytes; }

  static constexpr size_t kOverheadBytes = 64;

  friend bool operator==(const EtcdVersion&, const EtcdVersion&) = default;
};

/// Keys as etcd's requests name them. Borrows its bytes.
struct EtcdRange {
  ByteView begin;
  ByteView end;  ///< Exclusive. Empty: `begin` alone. One zero byte: there is no end.

  bool is_open() const { return end == ByteView("\0", 1); }
  bool Contains(ByteView key) const { return end.empty() ? key == begin : key >= begin && (is_open() || key < end); }
};

/// Versions of keys, by position and by key. A value; nothing suspends. A pointer to an entry lives until that entry is
/// removed.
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
  /// The same among `positions`, which index() has for the key.
  const Entry* Find(const std::vector<EtcdPosition>& positions, int64_t revision) const;

  /// Requires: `at` is after every position so far.
  void Append(EtcdPosition at, EtcdVersion version);
  /// Removes `revision` and all later ones.
  void Truncate(int64_t revision);
  /// Removes the versions before revision `to` that a read at `to` does not see. Looks only at the keys changed since
  /// revision `from`, which is the `to` of the previous call.
  void Sweep(int64_t from, int64_t to, FunctionRef<void(EtcdPosition)> on_removed);

 private:
  void Erase(EtcdPosition at);

  Log log_;
  Index index_;
  size_t cost_ = 0;
};

}  // namespace orrery
