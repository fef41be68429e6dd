#pragma once

#include <vector>

#include "server/redis/data/redis_transaction.h"
#include "server/redis/data/slots.h"

namespace orrery {

/// Walks over the keys of a database in their order, past the rows of collections and rows that are not Redis data.
class RedisKeyWalk {
 public:
  struct Found {
    Bytes key;
    Bytes place;
    RedisRecord record;  ///< Without the value of a string.
  };

  /// From `from` on, which is a place, or at the beginning if empty. It leaves out keys outside `slots`.
  /// `transaction` outlives it.
  RedisKeyWalk(RedisTransaction& transaction, uint32_t database, Bytes from, RedisSlots slots = {});

  /// The keys among the next few places; perhaps none, and yet the walk has not ended. Suspends.
  Result<std::vector<Found>> Next(uint32_t places);
  bool ended() const { return ended_; }
  /// Where to go on.
  const Bytes& position() const { return position_; }

 private:
  RedisTransaction& transaction_;
  const RedisSlots slots_;
  Bytes position_;
  Bytes end_;
  bool ended_ = false;
};

}  // namespace orrery
