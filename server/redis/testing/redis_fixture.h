#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/time.h"

namespace orrery {

class Stream;
struct Runtime;

}  // namespace orrery

namespace orrery::testing {

/// A connection to the Redis door of a test. Commands are lines of words; answers come as they are sent, ends of lines
/// as spaces.
class RedisTestClient {
 public:
  explicit RedisTestClient(Runtime& runtime);
  ~RedisTestClient();
  RedisTestClient(RedisTestClient&&) noexcept;

  void Send(const std::string& line);
  /// All that comes until nothing comes for a while.
  std::string Read(Duration patience = milliseconds(500));
  std::string operator()(const std::string& line) {
    Send(line);
    return Read();
  }
  void Sleep(Duration span);

 private:
  Runtime* runtime_;
  std::unique_ptr<Stream> stream_;
};

/// Serves Redis' commands on a cluster of one store in a map, cut in two regions at the key "m" of database 0. Runs
/// `story` in a client's process, which may connect as often as it likes. Returns which keys are stored in the end.
std::vector<Bytes> TellRedis(const std::function<void(Runtime&)>& story, const Bytes& password = "");

/// Checks that every command of server/redis/testing/transcripts/ is answered as it stands there. `tell` is called once
/// for each file, and calls the story that it gets with a client of a server without data.
using RedisStory = std::function<void(RedisTestClient&)>;
void PlayRedisScripts(const std::function<void(const RedisStory&)>& tell);

}  // namespace orrery::testing
