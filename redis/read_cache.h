#pragma once

#include <map>
#include <optional>
#include <set>

#include "api/timestamp.h"
#include "runtime/base/bytes.h"

namespace orrery {

/// What one transaction knows of its snapshot without asking a store. Scripts read the same few rows again and again,
/// and each read would be a request. It is bounded, and knows nothing once the transaction has written much. Nothing
/// here suspends.
class RedisReadCache {
 public:
  using Row = std::optional<Bytes>;

  explicit RedisReadCache(Timestamp start);

  /// Null: unknown. Valid until the next change.
  const Row* Find(const Bytes& key) const;
  /// `row`: what the transaction has read.
  void OnRead(const Bytes& key, std::optional<ByteView> row);
  /// The key stays unknown from now on, since the write may be undone.
  void OnWrite(const Bytes& key);

 private:
  bool IsRowOfNewCollection(const Bytes& key) const;

  const Bytes incarnation_;  ///< Of the collections that the transaction creates.
  const Row absent_;
  std::map<Bytes, Row> rows_;
  std::set<Bytes> written_;
  size_t read_bytes_ = 0;
  size_t written_bytes_ = 0;
};

}  // namespace orrery
