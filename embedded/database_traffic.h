#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <span>
#include <string>

#include "api/traffic/hot_list.h"
#include "api/traffic/key_limits.h"
#include "embedded/database.h"

namespace orrery::embedded {

/// Counts the reads and writes of an open Database, finds its hot keys, and limits them. Keys are in their stored form
/// (families.h). Any thread may call it, and no call waits long.
class DatabaseTraffic {
 public:
  struct Counts {
    std::atomic<uint64_t> reads = 0;
    std::atomic<uint64_t> writes = 0;
  };
  static constexpr size_t kLimitedKeysMax = 1024;
  static constexpr size_t kHotKeys = 16;

  /// Lives as long as this.
  Counts& CountsOf(const std::string& family);

  /// Counts one access to each key, unless one has had its share: then kBusy. A transaction uses a key's share once: it
  /// brings one key at a time, and in `admitted` those limited ones that it has got through.
  Status Admit(std::span<const ByteView> keys, Access access, Counts& counts, std::set<Bytes>* admitted = nullptr);
  /// 0 removes the limit. kConflict: too many keys have one.
  Status LimitKey(const Bytes& key, uint32_t per_second);
  void LimitHotKeys(uint32_t per_second);

  /// Fills in the hot keys, the refusals, and the counts of the families that have been used.
  void Report(bool is_reserved, DatabaseStatistics& statistics);

 private:
  /// Requires: mutex_ is held.
  void ChooseLimits(Instant now);

  std::atomic<bool> has_limits_ = false;
  std::mutex mutex_;  ///< Guards all below.
  std::map<std::string, Counts> counts_;
  HotList<Bytes> hot_;
  std::map<Bytes, uint32_t> named_limits_;
  uint32_t hot_limit_ = 0;
  Instant next_choice_ = Instant::Min();
  KeyLimits limits_;
  uint64_t refused_ = 0;
};

}  // namespace orrery::embedded
