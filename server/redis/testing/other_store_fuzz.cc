// libFuzzer target: what another store says about itself, and the position of a cursor that it has kept.

#include <string>

#include "server/redis/cluster/store_status.h"
#include "server/redis/testing/memory_server.h"

namespace orrery {
namespace {

void FuzzRedisStatus(ByteView status) {
  const Result<RedisStore> store = DecodeRedisStatus(status, NodeId(2), "other:7700");
  if (!store.ok()) return;
  const std::vector<RedisSlotGroup> groups = AssignRedisSlots({RedisStore::At(1, "here:6379"), *store}, true);
  ORRERY_ASSERT(groups.front().slots.first == 0 && groups.back().slots.last == kRedisSlots - 1);
}

void FuzzRedisCursor(ByteView position) {
  testing::RedisMemoryServer server;
  const std::string cursor = std::to_string(server.shared.cursors.Keep(Bytes(position)));
  const RespCommand commands[] = {{"hset", "h", "a", "1"}, {"sadd", "s", "a"},     {"zadd", "z", "1", "a"},
                                  {"scan", cursor},        {"hscan", "h", cursor}, {"sscan", "s", cursor},
                                  {"zscan", "z", cursor}};
  for (const RespCommand& words : commands) {
    RedisTransaction transaction(server.storage, Deadline::Never());
    RespWriter reply;
    RedisCall call = server.CallOf(words, transaction, reply);
    if (call.command.run(call).ok()) ORRERY_ASSERT(transaction.Commit().ok() && reply.out().ends_with("\r\n"));
  }
}

}  // namespace
}  // namespace orrery

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const orrery::ByteView bytes(reinterpret_cast<const char*>(data), size);
  orrery::FuzzRedisStatus(bytes);
  orrery::FuzzRedisCursor(bytes);
  return 0;
}
