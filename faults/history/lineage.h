#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/timestamp.h"
#include "runtime/base/bytes.h"

namespace orrery::faults {

/// Checks that a set of keys is the state of one timeline at one point, without knowing which writes took effect or
/// which were undone. Each write reads the key kHead, and sets it and one other key to a new number. The writes thus
/// form a tree, and kHead says what all other keys must hold. Nothing suspends.
class Lineage {
 public:
  using Keys = std::map<Bytes, Bytes>;

  static constexpr ByteView kPrefix = "history/";
  static constexpr ByteView kHead = "history/head";

  /// The keys to write in one transaction that has read `head` in the keyspace named `keyspace`.
  Keys NextWrite(const std::string& keyspace, const Bytes& head, uint64_t other_key);
  void OnCommitted(const Keys& write, Timestamp commit);
  /// The keyspace that holds `head` is about to be deleted, so some of its keys may be missing from now on.
  void OnDeleting(const Bytes& head);

  /// Empty if `keys` are a state of the keyspace of that name, with no write committed after `at`. Otherwise it says
  /// what is wrong. An empty name is that of a deleted keyspace.
  std::string Judge(const std::string& keyspace, const Keys& keys, Timestamp at = Timestamp(UINT64_MAX)) const;
  /// Whether the state `later` includes all writes of `earlier`.
  bool Descends(const Keys& later, const Keys& earlier) const;

 private:
  struct Write {
    size_t parent = 0;
    size_t root = 0;  ///< The first write of its keyspace.
    std::string keyspace = {};
    Bytes key = {};
    Timestamp commit = {};  ///< Zero: not known.
  };

  /// 0 unless it names a write.
  size_t NumberOf(const Bytes& value) const;
  size_t HeadOf(const Keys& keys) const;

  std::vector<Write> writes_{1};  ///< By number. Number 0 is the empty state.
  std::set<size_t> deleted_roots_;
};

}  // namespace orrery::faults
