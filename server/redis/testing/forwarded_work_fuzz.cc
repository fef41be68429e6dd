// libFuzzer target: Redis work that another store has forwarded, and the outcome that comes back.

#include "server/redis/session/all_commands.h"
#include "server/redis/session/forwarded_work.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace orrery;
  const ByteView bytes(reinterpret_cast<const char*>(data), size);
  if (RedisReceivedWork received; DecodeRedisWork(bytes, AllRedisCommands(), received)) {
    const Bytes again = EncodeRedisWork(received.work, received.protocol, received.rights_revision);
    RedisReceivedWork second;
    ORRERY_ASSERT(DecodeRedisWork(again, AllRedisCommands(), second));
    ORRERY_ASSERT(EncodeRedisWork(second.work, second.protocol, second.rights_revision) == again);
  }
  RespWriter reply;
  reply.Append("+earlier\r\n+part\r\n");
  DecodeRedisOutcome(bytes, AllRedisCommands(), reply, 10).status.IgnoreError();
  ORRERY_ASSERT(reply.out().starts_with("+earlier\r\n"));
  return 0;
}
