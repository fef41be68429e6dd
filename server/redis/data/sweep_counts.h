#pragma once

#include <cstdint>

#include "runtime/base/bytes.h"
#include "runtime/base/time.h"

namespace orrery {

class MetricsText;
struct Runtime;

/// What one cleanup transaction has erased.
struct RedisErased {
  size_t rows = 0;
  size_t keys = 0;        ///< The records among them.
  bool has_more = false;  ///< A hash has further expired fields, so the same rows are worth another transaction.
};

/// Counts the work of removing dead Redis rows in this process. Nothing suspends.
struct RedisSweepCounts {
  /// Counts a row under the Redis prefix that is not Redis data, and warns of one a minute.
  void CountForeign(Runtime& runtime, ByteView row);
  void WriteMetrics(MetricsText& text) const;

  void Add(const RedisErased& erased) {
    removed_rows += erased.rows;
    expired_keys += erased.keys;
  }

  uint64_t removed_rows = 0;
  uint64_t expired_keys = 0;
  uint64_t foreign_rows = 0;  ///< Counted again on each visit.
  uint64_t failures = 0;
  Instant next_warning = Instant::Min();
};

}  // namespace orrery
