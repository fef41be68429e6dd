#include "server/redis/commands/long_reply.h"

#include <algorithm>

#include "api/protocol/resp/redis_connection.h"
#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/redis/commands/permissions.h"
#include "server/redis/data/member_rows.h"

namespace orrery {
namespace {

constexpr uint32_t kPageRows = 256;
constexpr uint32_t kFirstPageRows = 8;
/// Of a page, and of a reply before it is sent in parts.
constexpr size_t kPageBytes = size_t{1} << 20;

/// As WalkRows. Returns how many they were. `outlet` may be null.
Result<uint64_t> Walk(RedisCall& call, RedisOutlet* outlet, const RedisSelection& selection,
                      FunctionRef<Result<bool>(KeyValue&)> visit) {
  const uint64_t wanted = selection.skip + std::min(selection.limit, UINT64_MAX - selection.skip);
  const auto order = selection.sorted ? RedisRowReader::Order::kSorted : RedisRowReader::Order::kStored;
  uint64_t seen = 0;
  // A request to another store is bounded by rows, not by bytes, so a long reply first finds out how large they are.
  const bool may_be_large = outlet != nullptr && !selection.parts.empty() && !selection.parts.front().keys_only;
  uint32_t page_rows = selection.may_end_early || (may_be_large && wanted > kPageRows) ? kFirstPageRows : kPageRows;
  for (const RedisRange& part : selection.parts) {
    for (RedisRowReader reader(call.transaction, part, order, wanted - seen); !reader.ended();) {
      if (call.reply.full()) return RedisReplyTooLarge(call.reply);
      if (outlet != nullptr) {
        if (seen > 0) ORRERY_RETURN_IF_ERROR(outlet->PassOn(call));
        page_rows = outlet->PageRows(page_rows);
      }
      ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> page, reader.Next(page_rows, kPageBytes));
      const TrashOnExit free_page(call.trash(), page);
      size_t bytes = 0;
      size_t unsent_bytes = 0;
      for (KeyValue& row : page) {
        if (outlet != nullptr && unsent_bytes >= kPageBytes) {  // The rows of one stem may be many pages.
          ORRERY_RETURN_IF_ERROR(outlet->PassOn(call));
          unsent_bytes = 0;
        }
        bytes += row.key.size() + row.value.size();
        unsent_bytes += row.key.size() + row.value.size();
        if (++seen <= selection.skip) continue;
        ORRERY_ASSIGN_OR_RETURN(const bool goes_on, visit(row));
        if (!goes_on) return seen - selection.skip;
      }
      if (page.empty() || reader.ended()) continue;
      page_rows = static_cast<uint32_t>(std::clamp<size_t>(page.size() * kPageBytes / bytes, 1, kPageRows));
      if (selection.may_end_early) page_rows = static_cast<uint32_t>(std::min<uint64_t>(page_rows, 2 * seen));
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
  if (call.reply.full()) return RedisReplyTooLarge(call.reply);
  if (call.reply.size() >= kPageBytes || runtime_.probes.Buggify("redis.short_pages", 0.7)) {
    ORRERY_PROBE(runtime_.probes, "redis.reply_in_parts");
    ORRERY_RETURN_IF_ERROR(ConfirmRedisRights(call));
    begun_ = true;
    if (client_ == nullptr || !client_->SendPart()) return Status(StatusCode::kClosed, "the client stopped reading");
  }
  runtime_.scheduler.Yield();  // Rows from memory and a quick client never make it wait.
  call.transaction.set_deadline(Deadline::After(runtime_.clock.Now(), kRedisPatience));
  return Status::Ok();
}

Status WalkRows(RedisCall& call, const RedisSelection& selection, FunctionRef<Result<bool>(KeyValue&)> visit) {
  return Walk(call, nullptr, selection, visit).status();
}

Result<std::vector<KeyValue>> CollectRows(RedisCall& call, const RedisSelection& selection) {
  std::vector<KeyValue> rows;
  const TrashOnExit free_rows(call.trash(), rows);
  size_t bytes = 0;
  const auto keep = [&](KeyValue& row) -> Result<bool> {
    bytes += row.key.size() + row.value.size() + kRedisRowOverheadBytes;
    PushInSlices(rows, std::move(row));
    ORRERY_RETURN_IF_ERROR(call.transaction.Hold(bytes));
    return true;
  };
  ORRERY_RETURN_IF_ERROR(WalkRows(call, selection, keep));
  return rows;
}

Result<uint64_t> CountRows(RedisCall& call, RedisSelection selection) {
  selection.sorted = false;
  for (RedisRange& part : selection.parts) part.keys_only = true;
  return Walk(call, call.outlet, selection, [](KeyValue&) { return true; });
}

Status TellRows(RedisCall& call, RedisSelection selection, FunctionRef<void(uint64_t count)> begin,
                FunctionRef<void(const KeyValue& row)> tell) {
  if (!selection.exact) {
    std::vector<KeyValue> kept;
    size_t bytes = 0;
    const auto keep = [&](KeyValue& row) {
      bytes += row.key.size() + row.value.size();
      if (bytes <= kPageBytes) kept.push_back(std::move(row));
      return true;
    };
    ORRERY_ASSIGN_OR_RETURN(selection.limit, Walk(call, call.outlet, selection, keep));
    if (kept.size() == selection.limit) {
      begin(kept.size());
      for (const KeyValue& row : kept) tell(row);
      return Status::Ok();
    }
  }
  begin(selection.limit);
  const auto write = [&](const KeyValue& row) {
    tell(row);
    return true;
  };
  ORRERY_ASSIGN_OR_RETURN(const uint64_t told, Walk(call, call.outlet, selection, write));
  if (told == selection.limit) return Status::Ok();
  return Status(StatusCode::kCorruption, "a collection has only " + std::to_string(told) + " of its " +
                                             std::to_string(selection.limit) + " rows");
}

}  // namespace orrery
