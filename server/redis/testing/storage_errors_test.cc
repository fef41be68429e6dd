#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "server/redis/commands/command.h"
#include "server/redis/data/redis_transaction.h"

namespace orrery {
namespace {

class RefusingStorage final : public RedisStorage {
 public:
  explicit RefusingStorage(std::string message) : message_(std::move(message)) {}

  Result<std::unique_ptr<RedisStorageTransaction>> Begin(Deadline) override {
    return Status(StatusCode::kInvalidArgument, message_);
  }

 private:
  std::string message_;
};

TEST_CASE("Redis errors: a refusal of the storage is an ERR, however it is worded") {
  for (const std::string message : {"the key is empty", "TTL out of range", "MOVED to another folder"}) {
    RefusingStorage storage(message);
    RedisTransaction transaction(storage, Deadline::Never());
    CHECK(RedisErrorWords(transaction.Start().status()) == "ERR " + message);
  }
  CHECK(RedisErrorWords(RedisWrongType()).starts_with("WRONGTYPE "));
}

}  // namespace
}  // namespace orrery
