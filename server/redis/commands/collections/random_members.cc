#include "server/redis/commands/collections/random_members.h"

#include <algorithm>
#include <map>

#include "runtime/base/tunable_size.h"
#include "server/redis/commands/shared.h"
#include "server/redis/data/member_rows.h"
#include "server/redis/data/row_sampler.h"

namespace orrery {
namespace {

/// A draw by the sampler costs about as much as passing so many rows.
constexpr uint64_t kRowsPerSample = 2048;
/// If one in so many rows is drawn, reading all values is cheaper than looking those up.
constexpr uint64_t kRowsPerValueLookup = 8;

/// Collects what is drawn, within the memory limit.
class DrawCollector {
 public:
  explicit DrawCollector(RedisCall& call) : call_(call), free_rows_(call.trash(), drawn_.rows) {}

  /// `row` is a stored one.
  Status Add(KeyValue row, uint64_t times) {
    for (; times > 0; --times) PushInSlices(drawn_.order, drawn_.rows.size());
    ORRERY_RETURN_IF_ERROR(Hold(row.key.size() + row.value.size() + kRedisRowOverheadBytes));
    PushInSlices(drawn_.rows, std::move(row));
    return Status::Ok();
  }

  /// Reads the values of the rows, which were added without them. Those of a set say nothing unless they hold a tail.
  Status LookUpValues(bool is_set) {
    constexpr TunableSize kAtOnce("size.redis.random_values", kRedisMemoryBytesMax / kValueBytesMax);
    const size_t at_once = kAtOnce.Cap(drawn_.rows.size());
    for (size_t first = 0; first < drawn_.rows.size(); first += at_once) {
      const auto some = std::span(drawn_.rows).subspan(first, std::min(at_once, drawn_.rows.size() - first));
      std::vector<Bytes> keys;
      for (const KeyValue& row : some) {
        if (!is_set || IsShortenedRow(row.key)) keys.push_back(row.key);
      }
      YieldAfterWork(some.size());
      ORRERY_ASSIGN_OR_RETURN(auto found, call_.transaction.GetRows(keys));
      for (KeyValue& row : some) {
        if (const auto value = found.find(row.key); value != found.end()) row.value = std::move(value->second);
        ORRERY_RETURN_IF_ERROR(Hold(row.value.size()));
      }
    }
    return Status::Ok();
  }

  /// Expands the rows and shuffles the draws.
  Result<RedisDrawnRows> Finish() {
    for (KeyValue& row : drawn_.rows) ORRERY_RETURN_IF_ERROR(ExpandRow(row));
    for (size_t left = drawn_.order.size(); left > 1; --left) {
      std::swap(drawn_.order[left - 1], drawn_.order[call_.shared.draws.Below(left)]);
      YieldAfterWork();
    }
    return std::move(drawn_);
  }

 private:
  Status Hold(size_t bytes) {
    bytes_ += bytes;
    return call_.transaction.Hold(bytes_);
  }

  RedisCall& call_;
  RedisDrawnRows drawn_;
  TrashOnExit<std::vector<KeyValue>> free_rows_;
  size_t bytes_ = 0;
};

/// Draws ranks and passes over the rows up to the farthest one, from the nearer end. Requires: `count` > 0.
Status DrawByRank(RedisCall& call, RedisRange range, uint64_t size, uint64_t count, bool repeats,
                  const RedisFieldExpiries::ByField& expired, DrawCollector& collector) {
  const size_t prefix = range.begin.size();
  ORRERY_RETURN_IF_ERROR(
      call.transaction.Hold(std::min<uint64_t>(count, kRedisMemoryBytesMax) * kRedisRowOverheadBytes));
  std::map<uint64_t, uint64_t> times;  // By rank.
  const TrashOnExit free_times(call.trash(), times);
  for (uint64_t i = 0; i < count; ++i) {
    const uint64_t bound = repeats ? size : size - count + i + 1;  // Floyd's sampling without replacement.
    const uint64_t rank = call.shared.draws.Below(bound);
    ++times[!repeats && times.contains(rank) ? bound - 1 : rank];
    YieldAfterWork();
  }
  const uint64_t forwards = times.rbegin()->first + 1;
  const uint64_t backwards = size - times.begin()->first;
  const uint64_t wanted = std::min(forwards, backwards);
  range.reverse = backwards < forwards;
  range.bytes_enough = kScanBytesMax;
  for (uint64_t passed = 0; passed < wanted;) {
    range.limit = static_cast<uint32_t>(std::min<uint64_t>(wanted - passed, kRedisRowsPerRead));
    ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, call.transaction.Scan(range));
    if (rows.empty()) break;
    range.reverse ? range.end = rows.back().key : range.begin = rows.back().key + '\0';
    for (KeyValue& row : rows) {
      if (!expired.empty()) {
        KeyValue full = row;
        ORRERY_RETURN_IF_ERROR(ExpandRow(full));
        if (expired.contains(full.key.substr(prefix))) continue;
      }
      const auto drawn = times.find(range.reverse ? size - 1 - passed : passed);
      ++passed;
      if (drawn != times.end()) ORRERY_RETURN_IF_ERROR(collector.Add(std::move(row), drawn->second));
    }
  }
  return Status::Ok();
}

/// False, with nothing collected, if it finds too few different rows.
Result<bool> DrawBySampling(RedisCall& call, const RedisCollection& collection, uint64_t count, bool repeats,
                            DrawCollector& collector) {
  RedisRowSampler sampler(call.transaction, call.shared.draws, collection.Range(), RedisRowSampler::Unit::kRow,
                          collection.size());
  std::map<Bytes, uint64_t> times;
  const TrashOnExit free_times(call.trash(), times);
  for (uint64_t draws = 0; (repeats ? draws : times.size()) < count; ++draws) {
    constexpr uint64_t kDuplicatesMax = 16;
    ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> key, sampler.Draw());
    if (!key || draws > 2 * times.size() + kDuplicatesMax) return false;
    ++times[*key];
  }
  for (const auto& [key, drawn] : times) ORRERY_RETURN_IF_ERROR(collector.Add({.key = key}, repeats ? drawn : 1));
  return true;
}

}  // namespace

Result<RedisDrawnRows> DrawRows(RedisCall& call, const RedisCollection& collection, uint64_t count, bool repeats) {
  ORRERY_ASSIGN_OR_RETURN(auto expired, collection.Expired());
  const TrashOnExit free_expired(call.trash(), expired);
  const uint64_t size = collection.size() - expired.size();
  if (!repeats) count = std::min(count, size);
  if (count == 0 || size == 0) return RedisDrawnRows();
  DrawCollector collector(call);
  RedisRange range = collection.Range();
  range.keys_only = expired.empty() && count < size / kRowsPerValueLookup;
  bool sampled = false;
  if (expired.empty() && size > kRedisExactDrawMembers && count < size / kRowsPerSample) {
    ORRERY_ASSIGN_OR_RETURN(sampled, DrawBySampling(call, collection, count, repeats, collector));
  }
  if (!sampled) ORRERY_RETURN_IF_ERROR(DrawByRank(call, range, size, count, repeats, expired, collector));
  if (range.keys_only) ORRERY_RETURN_IF_ERROR(collector.LookUpValues(collection.type() == RedisType::kSet));
  return collector.Finish();
}

}  // namespace orrery
