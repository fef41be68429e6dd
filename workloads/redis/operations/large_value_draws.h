#pragma once

#include <vector>

#include "api/protocol/resp/resp_reader.h"
#include "runtime/base/random.h"
#include "server/redis/data/layout.h"

namespace orrery {

/// Draws commands that reach into the middle of large strings, lists and sorted sets. They use two keys of one type:
/// `key`, and a longer one that leaves little room in its rows. Names are in lower case. Nothing suspends.
class LargeValueDraws {
 public:
  /// Collections get about `scale` members, and strings 40 times as many bytes.
  LargeValueDraws(Random random, int64_t scale, Bytes key) : random_(random), scale_(scale), key_(std::move(key)) {}

  RespCommand Draw(RedisType type);
  Bytes LongKey() const;
  /// A command that brings `key` to its full size.
  RespCommand Fill(RedisType type);

 private:
  Bytes Key();
  Bytes Number(int64_t low, int64_t high) { return std::to_string(random_.Between(low, high)); }
  Bytes Index(int64_t factor = 1);
  Bytes OneOf(const std::vector<Bytes>& words) { return words[random_.Below(words.size())]; }
  Bytes Text(int64_t bytes_max);
  Bytes Member();
  Bytes Score();
  Bytes Lex();
  RespCommand OfKey();
  RespCommand OfString();
  RespCommand OfList();
  RespCommand OfSortedSet();

  Random random_;
  const int64_t scale_;
  const Bytes key_;
  const bool is_lexical_ = random_.Chance(0.3);
};

}  // namespace orrery
