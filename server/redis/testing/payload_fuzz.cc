#include "api/protocol/resp/redis_visit.h"
#include "server/redis/commands/dump/rdb.h"
#include "server/redis/testing/memory_server.h"

// Any bytes as the value of a payload, with a checksum that fits them. What RESTORE takes, DUMP writes in a form that
// RESTORE takes too, and that stays the same.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace orrery;
  testing::RedisMemoryServer server;
  RedisTransaction transaction(server.storage, Deadline::Never());
  const auto run = [&](const RespCommand& words) -> Result<Bytes> {
    RespWriter reply;
    RedisCall call = server.CallOf(words, transaction, reply);
    ORRERY_RETURN_IF_ERROR(call.command.run(call));
    return RedisVisit::Parse(reply.out()).text;
  };
  RdbWriter input;
  input.Raw({reinterpret_cast<const char*>(data), size});
  if (!run({"restore", "a", "0", input.Seal(RdbVersion::kRedis74)}).ok()) return 0;
  const Bytes payload = run({"dump", "a"}).value();
  if (payload.empty()) return 0;  // All its fields had expired.
  ORRERY_ASSERT(run({"del", "a"}).ok() && run({"restore", "a", "0", payload}).ok());
  ORRERY_ASSERT(run({"dump", "a"}).value() == payload);
  return 0;
}
