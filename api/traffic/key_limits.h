#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include "api/traffic_api.h"
#include "runtime/base/time.h"

namespace orrery {

/// Lets so many requests a second through to each limited row: the generic cell rate algorithm (ITU-T I.371), a token
/// bucket that needs no timer. A tenth of a second's requests may come at once. A value; never suspends.
class KeyLimits {
 public:
  /// What is limited from now on. A limit that was there before goes on where it was.
  void Set(const std::vector<KeyLimit>& limits);

  bool empty() const { return rows_.empty(); }
  bool Has(ByteView row_key) const { return rows_.contains(row_key); }
  /// By row key.
  std::vector<KeyLimit> All() const;

  struct Refused {
    ByteView row_key;  ///< One of those asked for.
    uint32_t per_second = 0;
  };
  /// Counts a request about these rows, unless one of them has had its share: then nothing is counted.
  std::optional<Refused> Admit(std::span<const ByteView> row_keys, Instant now);
  /// After which time another request about the row is let through; 0: at once.
  Duration WaitFor(ByteView row_key, Instant now) const;

 private:
  struct Row {
    uint32_t per_second = 1;
    Instant next = Instant::Min();  ///< When the next request comes if they come evenly.

    Duration gap() const { return Duration(seconds(1)) / per_second; }
    Duration WaitAt(Instant now) const;
  };

  std::map<Bytes, Row, std::less<>> rows_;
};

}  // namespace orrery
