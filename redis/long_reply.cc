#include "redis/long_reply.h"

#include <algorithm>

#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/door/redis/redis_connection.h"

namespace orrery {
namespace {

constexpr uint32_t kPageRows = 256;
/// Of a page, and of a reply before it is sent in parts.
constexpr size_t kPageBytes = size_t{1} << 20;

/// Hands `visit` the rows one by one. Returns how many they were.
Result<uint64_t> Walk(RedisCall& call, const RedisSelection& selection, FunctionRef<void(KeyValue&)> visit) {
  const uint64_t wanted = selection.skip + std::min(selection.limit, UINT64_MAX - selection.skip);
  uint64_t seen = 0;
  uint32_t page_rows = kPageRows;
  for (RedisRange left : selection.parts) {
    left.bytes_enough = kPageBytes;
    while (seen < wanted && left.begin < left.end) {
      if (call.reply.full()) return RedisReplyTooLarge();
      if (call.outlet != nullptr) {
        if (seen > 0) ORRERY_RETURN_IF_ERROR(call.outlet->PassOn(call));
        page_rows = call.outlet->PageRows(page_rows);
      }
      left.limit = static_cast<uint32_t>(std::min<uint64_t>(page_rows, wanted - seen));
      ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> page, call.transaction.Scan(left));
      ORRERY_ASSERT(page.size() <= left.limit);
      if (page.empty()) break;
      left.reverse ? left.end = page.back().key : left.begin = page.back().key + '\0';
      size_t bytes = 0;
      for (KeyValue& row : page) {
        bytes += row.key.size() + row.value.size();
        if (++seen > selection.skip) visit(row);
      }
      if (page.size() < left.limit && bytes < left.bytes_enough) break;
      page_rows = static_cast<uint32_t>(std::clamp<size_t>(page.size() * kPageBytes / bytes, 1, kPageRows));
    }
  }
  return seen - std::min(seen, selection.skip);
}

}  // namespace

uint32_t RedisOutlet::PageRows(uint32_t usual) {
  return runtime_.probes.Buggify("redis.short_pages", 0.7) ? 2 : usual;
}

Status RedisOutlet::PassOn(RedisCall& call) {
  ORRERY_ASSERT((call.command.flags & kRedisWrites) == 0);
  if (call.reply.size() >= kPageBytes || runtime_.probes.Buggify("redis.short_pages", 0.7)) {
    ORRERY_PROBE(runtime_.probes, "redis.reply_in_parts");
    begun_ = true;
    if (!client_.SendPart()) return Status(StatusCode::kClosed, "the client takes no more");
  }
  runtime_.scheduler.Yield();  // Rows from memory and a quick client never make it wait.
  call.transaction.set_deadline(Deadline::After(runtime_.clock.Now(), kRedisPatience));
  return Status::Ok();
}

Result<uint64_t> CountRows(RedisCall& call, const RedisSelection& selection) {
  return Walk(call, selection, [](KeyValue&) {});
}

Status TellRows(RedisCall& call, RedisSelection selection, FunctionRef<void(uint64_t count)> begin,
                FunctionRef<void(const KeyValue& row)> tell) {
  if (!selection.exact) {
    std::vector<KeyValue> kept;
    size_t bytes = 0;
    const auto keep = [&](KeyValue& row) {
      bytes += row.key.size() + row.value.size();
      if (bytes <= kPageBytes) kept.push_back(std::move(row));
    };
    ORRERY_ASSIGN_OR_RETURN(selection.limit, Walk(call, selection, keep));
    if (kept.size() == selection.limit) {
      begin(kept.size());
      for (const KeyValue& row : kept) tell(row);
      return Status::Ok();
    }
  }
  begin(selection.limit);
  ORRERY_ASSIGN_OR_RETURN(const uint64_t told, Walk(call, selection, [&](KeyValue& row) { tell(row); }));
  if (told == selection.limit) return Status::Ok();
  return Status(StatusCode::kCorruption,
                "a collection has " + std::to_string(told) + " of " + std::to_string(selection.limit) + " rows");
}

}  // namespace orrery
