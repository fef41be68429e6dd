#include <algorithm>
#include <tuple>
#include <utility>

#include "server/redis/commands/arguments.h"
#include "server/redis/data/access.h"
#include "server/redis/session/service.h"
#include "server/redis/session/session.h"

// Several commands as one: MULTI, EXEC, WATCH and what else a session does itself.

namespace orrery {
namespace {

/// Commands between MULTI and EXEC are kept in memory.
constexpr size_t kQueuedBytesMax = size_t{64} << 20;
constexpr size_t kWatchedBytesMax = size_t{128} << 20;

template <class Orders>
void ClearOrders(Orders& orders) {
  for (; !orders.empty(); orders.pop_back()) ClearInSlices(orders.back().words);
}

}  // namespace

void RedisCommandSession::Forget() {
  if (queued_) ClearOrders(queued_->orders);
  queued_.reset();
  ClearInSlices(watched_);
  watched_bytes_ = 0;
  kept_.Clear();
}

void RedisCommandSession::Queue(Order order, RespWriter& reply) {
  queued_->bytes += BytesOf(order.words);
  const Status room = queued_->bytes > kQueuedBytesMax
                          ? RedisError("ERR the commands queued since MULTI exceed the total size limit")
                          : ChargeRedisMemory(kept_, watched_bytes_ + (queued_->broken ? 0 : queued_->bytes));
  if (!room.ok()) {
    ClearOrders(queued_->orders);
    trash_.Take(order.words);
    queued_->broken = true;
    kept_.Set(watched_bytes_).IgnoreError();  // It shrinks.
    return reply.Error(room.message());
  }
  // What it chooses is not known before EXEC, and a needless invalidation does no harm.
  queued_->may_track |=
      order.command->name == "client" && (IsWord(order.words[1], "TRACKING") || IsWord(order.words[1], "CACHING"));
  order.is_tracked |= queued_->may_track;
  if (!queued_->broken) PushInSlices(queued_->orders, std::move(order));
  reply.Simple("QUEUED");
}

bool RedisCommandSession::Multi(const Order&, RespWriter& reply) {
  if (queued_) {
    reply.Error("ERR MULTI calls can not be nested");
    return true;
  }
  queued_.emplace(Queued());
  reply.Ok();
  return true;
}

bool RedisCommandSession::Discard(const Order&, RespWriter& reply) {
  queued_ ? reply.Ok() : reply.Error("ERR DISCARD without MULTI");
  if (queued_) Forget();
  return true;
}

bool RedisCommandSession::Watch(const Order& order, RespWriter& reply) {
  if (queued_) {
    reply.Error("ERR WATCH inside MULTI is not allowed");
    return true;
  }
  if (watched_bytes_ > kWatchedBytesMax) {
    reply.Error("ERR too many keys are watched");
    return true;
  }
  std::vector<Bytes> places = RedisPlacesOf({&order, 1}, choices_.database);
  std::map<Bytes, RedisRecord> found;
  const TrashOnExit free_keys(trash_, places, found);
  const size_t bytes_max = watched_bytes_ + BytesOf(order.words) + places.size() * kRedisRowOverheadBytes;
  const auto find = [&](RedisTransaction& transaction) -> Status {
    ORRERY_RETURN_IF_ERROR(ChargeRedisMemory(kept_, bytes_max));
    ORRERY_ASSIGN_OR_RETURN(found, transaction.FindAll(places, RedisTransaction::Need::kHeads));
    return Status::Ok();
  };
  if (const Status read = service_.Read(find); !read.ok()) {
    reply.Error(RedisErrorWords(read));
    return true;
  }
  for (const Bytes& place : places) {
    const auto record = found.find(place);
    // What was watched before stays as it was then.
    const bool added = watched_.try_emplace(place, record == found.end() ? 0 : record->second.changed).second;
    if (added) watched_bytes_ += place.size() + kRedisRowOverheadBytes;
    YieldAfterWork(WorkOfBytes(place.size()));
  }
  reply.Ok();
  return true;
}

bool RedisCommandSession::Unwatch(const Order& order, RespWriter& reply) {
  if (queued_) {
    Queue(order, reply);
    return true;
  }
  Forget();
  reply.Ok();
  return true;
}

bool RedisCommandSession::Reset(const Order&, RespWriter& reply) {
  Forget();
  LeaveAll();
  client_->AppendMessages();
  const bool is_skipped = choices_.replies == RedisReplies::kSkipThis;
  choices_ = FirstChoices();
  if (is_skipped) choices_.replies = RedisReplies::kSkipThis;
  reply.set_protocol(2);
  reply.Simple("RESET");
  return true;
}

bool RedisCommandSession::Quit(const Order&, RespWriter& reply) {
  reply.Ok();
  return false;
}

bool RedisCommandSession::Exec(const Order&, RespWriter& reply) {
  if (!queued_) {
    reply.Error("ERR EXEC without MULTI");
    return true;
  }
  if (queued_->broken) {
    Forget();
    reply.Error("EXECABORT Transaction discarded because of previous errors.");
    return true;
  }
  const size_t begin = reply.size();
  const RedisWork work{.kind = RedisWork::Kind::kQueued,
                       .orders = queued_->orders,
                       .watched = &watched_,
                       .lists_keys = queued_->may_track};
  const Status status = Transact(work, reply).status;
  EndCachingChoice();
  Forget();
  if (!status.ok()) {
    reply.ReturnTo(begin);
    reply.Error(RedisErrorWords(status));
  }
  return true;
}

}  // namespace orrery
