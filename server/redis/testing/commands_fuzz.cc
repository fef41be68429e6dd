// libFuzzer target: Redis commands on keys, one on each line and with spaces between the words. None may crash,
// whatever its arguments are. Each that succeeds at once writes one whole reply, and leaves values that RESTORE accepts
// from DUMP.

#include <algorithm>
#include <utility>

#include "api/protocol/resp/redis_visit.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/testing/memory_server.h"

namespace orrery {
namespace {

/// Commands that a fuzzer would mostly use to write huge values or replies, as their arguments may ask.
constexpr std::string_view kGrowingCommands[] = {"setrange",    "setbit",     "bitfield",
                                                 "srandmember", "hrandfield", "zrandmember"};
constexpr int64_t kGrowingArgumentMax = 100'000;

bool AsksForMuch(const RespCommand& words) {
  if (std::ranges::find(kGrowingCommands, words.front()) == std::end(kGrowingCommands)) return false;
  return std::ranges::any_of(words, [](ByteView word) {
    const int64_t number = ParseInteger(word.substr(word.starts_with('#') ? 1 : 0)).value_or(0);
    const auto is_within = [number](int64_t bound) { return number >= -bound && number <= bound; };
    return !is_within(kGrowingArgumentMax) && is_within(int64_t{1} << 33);
  });
}

void CheckRestorable(const Bytes& key, testing::RedisMemoryServer& server) {
  RedisTransaction uncommitted(server.storage, Deadline::Never());
  const auto run = [&](const RespCommand& words) {
    RespWriter reply;
    RedisCall call = server.CallOf(words, uncommitted, reply);
    const Status status = call.command.run(call);
    ORRERY_ASSERT_THAT(status.ok(), status.ToString());
    return RedisVisit::Parse(reply.out()).text;
  };
  const Bytes payload = run({"dump", key});
  if (!payload.empty()) run({"restore", key, "0", payload, "REPLACE"});
}

void RunOneCommand(const RespCommand& words, testing::RedisMemoryServer& server) {
  const RedisCommand* const command = server.shared.commands.Find(words.front());
  if (command == nullptr || command->run == nullptr || !command->TakesKeys()) return;
  if ((command->flags & kRedisScript) != 0 || !command->TakesWords(words.size()) || AsksForMuch(words)) return;
  for (const size_t key : command->KeysIn(words)) ORRERY_ASSERT(key < words.size());
  RedisTransaction transaction(server.storage, Deadline::Never());
  RespWriter reply;
  RedisCall call = server.CallOf(words, transaction, reply);
  if (!command->run(call).ok()) return;
  ORRERY_ASSERT(transaction.Commit().ok());
  ORRERY_ASSERT(call.goes_on || reply.out().ends_with("\r\n"));
  if ((command->flags & kRedisWrites) == 0) return;
  for (const size_t key : command->KeysIn(words)) CheckRestorable(words[key], server);
}

}  // namespace
}  // namespace orrery

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace orrery;
  testing::RedisMemoryServer server;
  uint64_t now_ms = 1'000'000;
  RespCommand words(1);
  for (const char c : ByteView(reinterpret_cast<const char*>(data), size)) {
    if (c == '\n') {
      server.storage.set_now_ms(now_ms += 1000);
      RunOneCommand(std::exchange(words, RespCommand(1)), server);
    } else if (c == ' ') {
      words.emplace_back();
    } else {
      words.back() += c;
    }
  }
  return 0;
}
