#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/redis/commands/streams/id_spans.h"
#include "server/redis/testing/service_fixture.h"

namespace orrery::testing {
namespace {

TEST_CASE("Redis groups: spans count and cover the IDs of a list, whatever the order of changes") {
  Random random(1);
  RedisIdSpans spans;
  std::set<uint64_t> list;
  for (uint64_t step = 1; step < 20'000; ++step) {
    const uint64_t ms = random.Chance(0.5) ? step : random.Below(step);
    list.insert(ms).second ? spans.Add({.ms = ms}) : (list.erase(ms), spans.Remove({.ms = ms}));
    if (step % 500 != 0) continue;
    spans.NoteFirst({.ms = ms - 9}, {.ms = list.lower_bound(ms - 9) == list.end() ? ms : *list.lower_bound(ms - 9)});
    Bytes bytes;
    Encoder encoder(bytes);
    spans.Encode(encoder);
    Decoder decoder(bytes);
    spans = RedisIdSpans::Decode(decoder).value();
    REQUIRE(spans.size() == list.size());
    std::ptrdiff_t covered = 0;
    for (const RedisIdSpans::Part& part : spans.PartsOf({}, kRedisStreamIdMax)) {
      const auto live = std::distance(list.lower_bound(part.first.ms), list.upper_bound(part.last.ms));
      CHECK(static_cast<uint64_t>(live) == part.live_max);
      covered += live;
    }
    CHECK(covered == std::ssize(list));
  }
}

TEST_CASE("Redis groups: an entry that is never acknowledged does not keep the history in scans") {
  RedisIdSpans spans;
  for (uint64_t ms = 1; ms <= 100'000; ++ms) {
    spans.Add({.ms = ms});
    if (ms > 10 && (ms - 10) % 20'000 != 1) spans.Remove({.ms = ms - 10});
  }
  uint64_t scanned = 0;
  for (const RedisIdSpans::Part& part : spans.PartsOf({}, kRedisStreamIdMax)) scanned += part.last.ms - part.first.ms;
  CHECK(spans.size() == 15);
  CHECK(scanned < 1000);
}

TEST_CASE("Redis groups: as in Redis 7.0, a read of new entries or a claim creates its consumer only if it gets one") {
  WithEachRedis([](const RedisRig& rig) {
    const auto consumers = [&] { return rig.Ask({"XINFO", "CONSUMERS", "x", "g"}).parts.size(); };
    const auto read_and_claim = [&] {
      for (const RedisWords& words :
           {RedisWords{"XREADGROUP", "GROUP", "g", "a", "STREAMS", "x", ">"},
            RedisWords{"XCLAIM", "x", "g", "b", "0", "1-0"}, RedisWords{"XAUTOCLAIM", "x", "g", "c", "0", "0"}}) {
        CHECK(rig.Ask(words).kind != RedisAnswer::Kind::kError);
      }
    };
    CHECK(rig.Ask({"XGROUP", "CREATE", "x", "g", "0", "MKSTREAM"}).Is("OK"));
    read_and_claim();
    CHECK(consumers() == 0);
    CHECK(rig.Ask({"XADD", "x", "1-0", "f", "v"}).Is("1-0"));
    read_and_claim();
    CHECK(consumers() == 3);
  });
}

TEST_CASE("Redis streams: a roughly capped stream is trimmed in steps") {
  WithEachRedis([](const RedisRig& rig) {
    for (int64_t added = 1; added <= 350; ++added) {
      rig.Ask({"XADD", "s", "MAXLEN", "~", "100", "*", "a", "b"});
      REQUIRE(rig.Ask({"XLEN", "s"}).number == (added < 100 ? added : 100 + added % 100));
    }
    CHECK(rig.Ask({"XTRIM", "s", "MAXLEN", "100"}).number == 50);
  });
}

TEST_CASE("Redis groups: a blocked reader gets a new entry, or learns that its group or key is gone") {
  WithEachRedis([](const RedisRig& rig) {
    const std::pair<RedisWords, std::string> cases[] = {{{"XADD", "s", "7", "a", "b"}, "7-0"},
                                                        {{"XGROUP", "DESTROY", "s", "g"}, "NOGROUP"},
                                                        {{"DEL", "s"}, "UNBLOCKED"},
                                                        {{"SET", "s", "text"}, "UNBLOCKED"}};
    for (const auto& [change, expected] : cases) {
      rig.Ask({"DEL", "s"});
      CHECK(rig.Ask({"XGROUP", "CREATE", "s", "g", "$", "MKSTREAM"}).Is("OK"));
      RedisVisit reader = rig.Connect();
      CHECK(reader.Send({{"XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "s", ">"}}, rig.After()).ok());
      rig.runtime.scheduler.SleepFor(milliseconds(500));
      rig.Ask(change);
      CHECK(reader.TakeAnswer(rig.After()).value().ToString().find(expected) != std::string::npos);
    }
  });
}

TEST_CASE("Redis groups: they move with their key, keep the record's format, and leave no rows") {
  WithEachRedis([](const RedisRig& rig) {
    rig.Ask({"XGROUP", "CREATE", "s", "g", "0", "MKSTREAM"});
    rig.Ask({"XADD", "s", "1", "a", "b"});
    rig.Ask({"XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">"});
    const RedisAnswer before = rig.Ask({"XINFO", "STREAM", "s", "FULL"});
    rig.Ask({"RENAME", "s", "t"});
    rig.Ask({"COPY", "t", "u"});
    CHECK(rig.Ask({"XACK", "t", "g", "1"}).number == 1);
    CHECK(rig.Ask({"XINFO", "STREAM", "u", "FULL"}) == before);
    CHECK(rig.Ask({"XGROUP", "DESTROY", "u", "g"}).number == 1);
    std::vector<KeyValue> rows = rig.Rows();
    std::erase_if(rows, [](const KeyValue& row) { return !row.key.starts_with(RedisPlace(0, "u")); });
    REQUIRE(rows.size() == 2);
    CHECK(rows[0].value.size() == 1 + 8 * 8);  // Release 0.1.0 refuses any other length.
  });
}

}  // namespace
}  // namespace orrery::testing
