#pragma once

#include <map>
#include <optional>
#include <vector>

#include "api/timestamp.h"
#include "runtime/base/bytes.h"

namespace orrery {

/// Records raw writes with the timestamps that their client took before and after them, and checks backups against
/// them. Each key has one client, which writes it one request at a time. Nothing here suspends.
class RawHistory {
 public:
  /// Empty: the key is absent.
  using Content = std::optional<uint64_t>;
  /// Of the value with that number (values.h).
  static uint64_t ContentOf(uint64_t number, bool has_ttl) { return 2 * number + (has_ttl ? 1 : 0); }

  struct Write {
    Content content;
    Timestamp before;      ///< Received before the write began.
    Timestamp after = {};  ///< Asked for after it was acknowledged. Zero: none.
    bool is_acknowledged = false;
    bool has_failed = false;  ///< It certainly had no effect.
    /// If a backup has shown it without an acknowledgement: the number of writes that the key had by then. Else 0.
    size_t seen_among = 0;
  };

  /// Valid until the key's next write.
  Write& Begin(const Bytes& key, Write write) { return writes_[key].emplace_back(write); }
  /// Why `found` is not the state of any moment from `earliest` to `latest`, key by key; empty if it is. Call it in
  /// the order of the backups: a write that one has shown counts as done for the later ones.
  std::string Judge(const std::map<Bytes, uint64_t>& found, Timestamp earliest, Timestamp latest);

 private:
  std::map<Bytes, std::vector<Write>> writes_;
};

}  // namespace orrery
