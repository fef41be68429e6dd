#include <doctest/doctest.h>
#include <google/protobuf/text_format.h>

#include <array>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "pd/etcd/etcd_keys.h"
#include "pd/etcd/etcd_lessor.h"
#include "pd/etcd/etcd_limits.h"
#include "pd/etcd/etcd_validation.h"
#include "pd/etcd/etcd_watchers.h"
#include "pd/state/pd_machine.h"
#include "runtime/base/hex.h"
#include "runtime/base/tunable_size.h"

// What etcd itself defines is compared with it in tests/clients/etcd. These are about what Orrery adds: batches, rows
// and limits.

namespace orrery {
namespace {

template <class Message>
Message FromText(const std::string& text) {
  Message message;
  REQUIRE_MESSAGE(google::protobuf::TextFormat::ParseFromString(text, &message), text);
  return message;
}

etcdcallpb::Call PutCall(const Bytes& key, const Bytes& value) {
  etcdcallpb::Call call;
  call.mutable_put()->set_key(key);
  call.mutable_put()->set_value(value);
  return call;
}

/// A state with its stored rows, and a leader for it.
class EtcdFixture {
 public:
  /// As one batch. Returns each reply, or its error.
  std::vector<std::string> Run(const std::vector<etcdcallpb::Call>& calls) {
    EtcdDraft draft(state, floor);
    draft.Tidy(history_bytes_max);
    while (lessor_.next_expiry() <= now) lessor_.ExpireNext(draft);
    std::vector<std::string> replies;
    for (const etcdcallpb::Call& call : calls) {
      etcdcallpb::Reply reply;
      const Status status = Execute(call, draft, reply);
      replies.push_back(status.ok() ? reply.ShortDebugString() : std::string(status.message()));
    }
    if (draft.has_changes()) REQUIRE(Apply(EncodeEtcdCommand(draft.ToCommand())).ok());
    return replies;
  }
  std::string Ask(const std::string& text) { return Run({FromText<etcdcallpb::Call>(text)}).front(); }

  Status Apply(const Bytes& command) {
    return state.Apply(DecodeEtcdCommand(command).value(), [this](ByteView name, std::optional<ByteView> value) {
      value ? void(rows[Bytes(name)] = *value) : void(rows.erase(Bytes(name)));
    });
  }

  void CheckRowsRestoreTheState() const {
    EtcdCommand stored;
    for (const auto& [name, value] : rows) REQUIRE(DecodeEtcdRow(name, value, stored).ok());
    const EtcdState restored = EtcdState::FromRows(stored).value();
    std::map<Bytes, Bytes> visited;
    state.VisitRows([&](ByteView name, std::optional<ByteView> value) { visited[Bytes(name)] = value.value_or(""); });
    CHECK(visited == rows);
    CHECK(restored.attachments() == state.attachments());
    CHECK(restored.usage().bytes == state.usage().bytes);
    CHECK(restored.history().index() == state.history().index());
  }

  EtcdState state;
  EtcdWatchIndex index{Random(1)};
  std::map<Bytes, Bytes> rows;
  Instant now;
  int64_t floor = 0;
  size_t history_bytes_max = kEtcdHistoryBytesMax;

 private:
  Status Execute(const etcdcallpb::Call& call, EtcdDraft& draft, etcdcallpb::Reply& reply) {
    ORRERY_RETURN_IF_ERROR(ValidateEtcdCall(call));
    if (call.has_compact()) return draft.Compact(call.compact().revision());
    const bool is_of_keys = call.has_range() || call.has_put() || call.has_delete_range() || call.has_txn();
    return is_of_keys ? ExecuteOnEtcdKeys(call, draft, reply) : lessor_.Execute(call, now, draft, reply);
  }

  EtcdLessor lessor_{state, now, Random(1)};
};

TEST_CASE("EtcdLessor: a batch that is not committed neither prolongs a lease nor leaves one behind") {
  EtcdFixture fixture;
  fixture.Ask("grant { ID: 1 TTL: 5 }");
  fixture.Ask("grant { ID: 2 TTL: 20 }");
  EtcdLessor lessor(fixture.state, Instant(), Random(1));
  const Instant later = Instant() + seconds(6);
  EtcdDraft lost(fixture.state, 0);
  lessor.ExpireNext(lost);
  etcdcallpb::Reply reply;
  REQUIRE(lessor.Execute(FromText<etcdcallpb::Call>("grant { ID: 3 TTL: 5 }"), later, lost, reply).ok());
  lessor.TakeBack(fixture.state, later);
  CHECK(lessor.next_expiry() == Instant() + seconds(5));
  EtcdDraft next(fixture.state, 0);
  lessor.ExpireNext(next);
  CHECK(lessor.next_expiry() == Instant() + seconds(20));
}

etcdcallpb::Call DrawEtcdCall(Random& random, int64_t revision) {
  const std::string key = "key: '" + std::string(1, static_cast<char>('a' + random.Below(5))) + "' ";
  const std::string lease = std::to_string(random.Below(3));
  const std::string past = std::to_string(revision - random.Between(-1, 6));
  const std::vector<std::string> texts = {
      "put { " + key + "value: '" + past + "' prev_kv: true lease: " + lease + " }",
      "put { " + key + "value: 'plain' }",
      "delete_range { " + key + "range_end: 'd' prev_kv: true }",
      "range { key: 'a' range_end: 'z' revision: " + past + " }",
      "txn { success { request_put { " + key +
          "} } success { request_range { key: 'a' range_end: 'z' revision: " + past + " } } }",
      "compact { revision: " + past + " }",
      "grant { TTL: 9 ID: " + std::to_string(1 + random.Below(2)) + " }",
      "revoke { ID: " + lease + " }",
      "time_to_live { keys: true ID: " + lease + " }",
      "leases {}"};
  return FromText<etcdcallpb::Call>(texts[random.Below(texts.size())]);
}

std::vector<std::string> Drain(EtcdWatchers& watchers, const EtcdState& state) {
  EtcdWatchers::Responses responses;
  while (watchers.Step(state, responses)) {
  }
  std::vector<std::string> texts;
  for (const etcdserverpb::WatchResponse& response : responses) texts.push_back(response.ShortDebugString());
  return texts;
}

void Send(EtcdWatchers& watchers, const EtcdState& state, const std::string& request) {
  EtcdWatchers::Responses ignored;
  watchers.Handle(FromText<etcdserverpb::WatchRequest>(request), true, state, ignored);
}

TEST_CASE("etcd: a batch answers as its requests would one by one, and its rows restore the state") {
  for (uint64_t seed = 0; seed < 10; ++seed) {
    Random random(seed);
    EtcdFixture batched;
    EtcdFixture single;
    for (int round = 0; round < 40; ++round) {
      std::vector<etcdcallpb::Call> calls;
      std::vector<std::string> expected;
      for (uint64_t left = random.Below(12); left > 0; --left) {
        calls.push_back(DrawEtcdCall(random, single.state.head().revision));
        expected.push_back(single.Run({calls.back()}).front());
      }
      REQUIRE(batched.Run(calls) == expected);
      batched.CheckRowsRestoreTheState();
    }
    CHECK(batched.state.head().swept > 10);
  }
}

TEST_CASE("etcd: a command takes effect once, and only on the state that it was built on") {
  EtcdFixture fixture;
  EtcdDraft draft(fixture.state);
  REQUIRE(draft.Grant(5, 60).ok());
  REQUIRE(draft.Put("k", "v", 5).ok());
  draft.Commit();
  EtcdCommand command = draft.ToCommand();
  const Bytes bytes = EncodeEtcdCommand(command);
  CHECK(UpperHex(bytes) == "020102000001053C010200016B0176020105");
  CHECK(fixture.Apply(bytes).ok());
  CHECK(fixture.Apply(bytes).code() == StatusCode::kConflict);
  std::string rows;
  for (const auto& [name, value] : fixture.rows) rows += UpperHex(name) + "=" + UpperHex(value) + " ";
  CHECK(rows == "6568=0101020000 656C0000000000000005=013C 657600000000000000020000000000000000=01016B0176020105 ");
  ++command.head.sequence;
  CHECK(fixture.Apply(EncodeEtcdCommand(command)).code() == StatusCode::kCorruption);
  for (size_t size = 0; size < bytes.size(); ++size) CHECK_FALSE(DecodeEtcdCommand(bytes.substr(0, size)).ok());
}

TEST_CASE("etcd: the history is compacted to its limit, and no further") {
  EtcdFixture fixture;
  const size_t cost = EtcdVersion{.key = "k", .value = "v"}.cost();
  fixture.history_bytes_max = 10 * cost;
  for (int i = 0; i < 50; ++i) fixture.Run({PutCall("k", "v")});
  fixture.Run({});
  CHECK(fixture.state.history().cost() == 11 * cost);
  CHECK(fixture.state.head().compacted == fixture.state.head().revision - 10);
  fixture.CheckRowsRestoreTheState();
}

TEST_CASE("etcd: a large compaction is swept in bounded steps") {
  EtcdFixture fixture;
  for (int i = 0; i < 20; ++i) fixture.Run(std::vector(1000, PutCall("k", "v")));
  CHECK(fixture.Ask("compact { revision: 20001 }").empty());
  fixture.Run({});
  CHECK(fixture.state.history().log().size() == 20000 - 8191);
  fixture.Run({});
  fixture.Run({});
  CHECK(fixture.state.history().log().size() == 1);
}

TEST_CASE("etcd: a full store refuses growth whole, and still takes replacements and deletions") {
  EtcdFixture fixture;
  const Bytes value(size_t{1} << 20, 'v');
  for (char key = 'a'; key < 'a' + 15; ++key) fixture.Run({PutCall(Bytes(1, key), value)});
  etcdcallpb::Call both;
  *both.mutable_txn()->add_success()->mutable_request_put() = PutCall("y", "small").put();
  *both.mutable_txn()->add_success()->mutable_request_put() = PutCall("z", value).put();
  CHECK(fixture.Run({both}).front() == "etcdserver: mvcc: database space exceeded");
  CHECK(fixture.state.head().revision == 16);
  CHECK(fixture.Run({PutCall("a", value)}).front() == "put { header { revision: 17 } }");
  const std::string all = "success { request_range { key: 'a' range_end: 'z' } } ";
  CHECK(fixture.Ask("txn { " + all + all + all + "}") == "the response would exceed 32 MiB");
  const auto keep = [](const std::string& key) {
    return "success { request_put { key: '" + key + "' ignore_value: true } } ";
  };
  CHECK(fixture.Ask("txn { " + keep("a") + keep("b") + "}") == "etcdserver: request is too large");
  CHECK(fixture.Ask("delete_range { key: 'a' range_end: 'z' }") ==
        "delete_range { header { revision: 18 } deleted: 15 }");
  for (char key = 'a'; key < 'a' + 3; ++key) fixture.Run({PutCall(value + key, "")});
  CHECK(fixture.Run({PutCall(value + "d", "")}).front() == "etcdserver: mvcc: database space exceeded");
}

TEST_CASE("etcd: a lease ends a TTL after its last renewal, with the keys that are still attached") {
  EtcdFixture fixture;
  fixture.Ask("grant { TTL: 5 ID: 7 }");
  for (const std::string key : {"a", "b", "c"}) fixture.Ask("put { key: '" + key + "' lease: 7 }");
  fixture.Ask("put { key: 'b' }");
  fixture.now += seconds(4);
  CHECK(fixture.Ask("renew { leases: 7 leases: 8 }") == "renew { ttls: 5 ttls: 0 }");
  fixture.now += seconds(5) - nanoseconds(1);
  CHECK(fixture.Ask("range { key: 'a' range_end: 'z' count_only: true }") ==
        "range { header { revision: 5 } count: 3 }");
  fixture.now += nanoseconds(1);
  CHECK(fixture.Ask("renew { leases: 7 }") == "renew { ttls: 0 }");
  CHECK(fixture.Ask("range { key: 'a' range_end: 'z' count_only: true }") ==
        "range { header { revision: 6 } count: 1 }");
}

TEST_CASE("etcd: a watcher gets the deletions at the compacted revision, and one before it is cancelled") {
  EtcdFixture fixture;
  fixture.Ask("put { key: 'a' }");
  fixture.Ask("delete_range { key: 'a' }");
  fixture.Ask("compact { revision: 3 }");
  fixture.Run({});
  EtcdWatchers watchers(fixture.index, [] {});
  Send(watchers, fixture.state, "create_request { key: 'a' start_revision: 2 }");
  Send(watchers, fixture.state, "create_request { key: 'a' start_revision: 3 prev_kv: true }");
  CHECK(Drain(watchers, fixture.state) ==
        std::vector<std::string>{
            "header { revision: 3 } canceled: true compact_revision: 3",
            "header { revision: 3 } watch_id: 1 events { type: DELETE kv { key: \"a\" mod_revision: 3 } }"});
}

TEST_CASE("etcd: after a jump, only revisions of another history are refused") {
  EtcdFixture fixture;
  fixture.Ask("put { key: 'a' value: 'old' }");
  fixture.floor = 1000;
  EtcdWatchers watchers(fixture.index, [] {});
  Send(watchers, fixture.state, "create_request { key: 'a' start_revision: 3 }");
  Send(watchers, fixture.state, "create_request { key: 'a' start_revision: 4 }");
  CHECK(Drain(watchers, fixture.state).empty());
  CHECK(fixture.Ask("txn { success { request_put { key: 'b' } } success { request_put { key: 'c' lease: 5 } } }")
            .ends_with("lease not found"));
  CHECK(fixture.state.head().revision == 2);
  fixture.Ask("put { key: 'a' }");
  CHECK(Drain(watchers, fixture.state) ==
        std::vector<std::string>{
            "header { revision: 1000 } watch_id: 1 canceled: true compact_revision: 1000",
            "header { revision: 1000 } events { kv { key: \"a\" create_revision: 2 mod_revision: 1000 version: 2 } }"});
  for (const char* own : {"2", "999"}) {
    CHECK(fixture.Ask("range { key: 'a' revision: " + std::string(own) + " }").find("old") != std::string::npos);
  }
  CHECK(fixture.Ask("range { key: 'a' revision: 3 }").ends_with("has been compacted"));
  fixture.Ask("put { key: 'a' }");
  CHECK(fixture.state.head().revision == 1001);
  fixture.CheckRowsRestoreTheState();
}

TEST_CASE("etcd: a watcher of another history is cancelled without waiting for the next write") {
  EtcdFixture fixture;
  fixture.Ask("put { key: 'a' }");
  EtcdWatchers watchers(fixture.index, [] {});
  for (const char* start : {"3", "80", "1000"}) {
    Send(watchers, fixture.state, "create_request { key: 'a' start_revision: " + std::string(start) + " }");
  }
  EtcdWatchers::Responses responses;
  while (watchers.Step(fixture.state, responses, 1000)) {
  }
  REQUIRE(responses.size() == 1);
  CHECK(responses[0].ShortDebugString() == "header { revision: 2 } watch_id: 1 canceled: true compact_revision: 1000");
}

TEST_CASE("etcd: a progress notice follows all events, and never precedes a watcher's start") {
  EtcdFixture fixture;
  EtcdWatchers watchers(fixture.index, [] {});
  Send(watchers, fixture.state, "create_request { key: 'a' start_revision: 3 progress_notify: true }");
  Send(watchers, fixture.state, "progress_request {}");
  watchers.OnProgressInterval();
  CHECK(Drain(watchers, fixture.state).empty());
  fixture.Run({PutCall("a", "1"), PutCall("a", "2")});
  const std::vector<std::string> responses = Drain(watchers, fixture.state);
  REQUIRE(responses.size() == 2);
  CHECK(responses[0].find("value: \"2\"") != std::string::npos);
  CHECK(responses[1] == "header { revision: 3 } watch_id: -1");
  watchers.OnProgressInterval();
  CHECK(Drain(watchers, fixture.state).empty());
  watchers.OnProgressInterval();
  CHECK(Drain(watchers, fixture.state) == std::vector<std::string>{"header { revision: 3 }"});
}

TEST_CASE("etcd: a watcher of few keys passes over all other changes in one step") {
  EtcdFixture fixture;
  EtcdWatchers watchers(fixture.index, [] {});
  Send(watchers, fixture.state, "create_request { key: 'a' range_end: 'b' }");
  for (int i = 0; i < 5000; ++i) fixture.Run({PutCall("other" + std::to_string(i), "")});
  fixture.Run({PutCall("a1", "")});
  EtcdWatchers::Responses responses;
  REQUIRE(watchers.Step(fixture.state, responses));
  CHECK(responses.at(0).events(0).kv().key() == "a1");
  CHECK_FALSE(watchers.Step(fixture.state, responses));
}

TEST_CASE("etcd: a write is work only for the watchers of its key, among 25,000") {
  constexpr int kStreams = 100;
  constexpr int kWatchersPerStream = 250;
  EtcdFixture fixture;
  std::set<int> woken;
  std::deque<EtcdWatchers> streams;
  for (int stream = 0; stream < kStreams; ++stream) {
    streams.emplace_back(fixture.index, [&woken, stream] { woken.insert(stream); });
    for (int i = 0; i < kWatchersPerStream; ++i) {
      etcdserverpb::WatchRequest request;
      const std::string key = "config/" + std::to_string(100'000 + stream * kWatchersPerStream + i);
      request.mutable_create_request()->set_key(key);
      if (i % 2 == 1) request.mutable_create_request()->set_range_end(key + "z");
      EtcdWatchers::Responses created;
      streams.back().Handle(request, true, fixture.state, created);
    }
    CHECK(Drain(streams.back(), fixture.state).empty());
    CHECK(streams.back().are_all_indexed());
  }
  // The steps of all streams that follow from one put.
  const auto steps_after = [&](const Bytes& key) {
    woken.clear();
    fixture.Run({PutCall(key, "")});
    REQUIRE(fixture.index.Dispatch(fixture.state));
    int steps = 0;
    for (EtcdWatchers& stream : streams) {
      for (EtcdWatchers::Responses responses; stream.Step(fixture.state, responses);) ++steps;
    }
    return steps;
  };
  for (const char* other : {"a", "config/", "config/112000x", "config/112001z", "heartbeat"}) {
    CHECK(steps_after(other) == 0);
    CHECK(woken.empty());
  }
  for (const char* watched : {"config/112000", "config/112001", "config/112001x"}) {
    CHECK(steps_after(watched) == 1);
    CHECK(woken == std::set{12'000 / kWatchersPerStream});
  }
}

TEST_CASE("etcd: watchers of overlapping ranges get exactly their events, however late their streams work") {
  struct Expected {
    Bytes begin;
    Bytes end;
    std::deque<int64_t> revisions = {};
  };
  for (uint64_t seed = 0; seed < 6; ++seed) {
    const UniformSizes sizes(seed % 3);
    Random random(seed);
    const auto draw_key = [&] {
      const uint64_t size = 1 + random.Below(2);
      return Bytes(size, static_cast<char>('a' + random.Below(12)));
    };
    EtcdFixture fixture;
    EtcdWatchers watchers(fixture.index, [] {});
    std::map<int64_t, Expected> expected;
    size_t events = 0;
    const auto step = [&] {
      EtcdWatchers::Responses responses;
      const bool has_worked = watchers.Step(fixture.state, responses);
      for (const etcdserverpb::WatchResponse& response : responses) {
        for (const auto& event : response.events()) {
          std::deque<int64_t>& revisions = expected.at(response.watch_id()).revisions;
          REQUIRE((!revisions.empty() && revisions.front() == event.kv().mod_revision()));
          revisions.pop_front();
          ++events;
        }
      }
      return has_worked;
    };
    for (int64_t id = 1; id <= 300; ++id) {
      const std::array<Bytes, 4> ends = {"", Bytes(1, '\0'), draw_key(), draw_key()};
      const Expected created{.begin = draw_key(), .end = ends.at(random.Below(ends.size()))};
      etcdserverpb::WatchRequest request;
      request.mutable_create_request()->set_watch_id(id);
      request.mutable_create_request()->set_key(created.begin);
      request.mutable_create_request()->set_range_end(created.end);
      EtcdWatchers::Responses responses;
      watchers.Handle(request, true, fixture.state, responses);
      if (!responses.at(0).canceled()) expected[id] = created;
      const int64_t cancelled = id - static_cast<int64_t>(random.Below(60));
      Send(watchers, fixture.state, "cancel_request { watch_id: " + std::to_string(cancelled) + " }");
      expected.erase(cancelled);
      const Bytes key = draw_key();
      fixture.Run({PutCall(key, "")});
      for (auto& [unused, watcher] : expected) {
        if (EtcdRange{watcher.begin, watcher.end}.Contains(key))
          watcher.revisions.push_back(fixture.state.head().revision);
      }
      for (uint64_t steps = random.Below(150); steps > 0; --steps) step();
    }
    while (step()) continue;
    CHECK(events > 1000);
    for (const auto& [id, watcher] : expected) CHECK(watcher.revisions.empty());
  }
}

TEST_CASE("etcd: a waiting watcher outlasts compactions, unless they remove changes that nobody has looked at") {
  EtcdFixture fixture;
  EtcdWatchers watchers(fixture.index, [] {});
  Send(watchers, fixture.state, "create_request { key: 'a' }");
  CHECK(Drain(watchers, fixture.state).empty());
  fixture.Run({PutCall("b", ""), PutCall("b", "")});
  CHECK(fixture.index.Dispatch(fixture.state));
  fixture.Ask("compact { revision: 3 }");
  CHECK(Drain(watchers, fixture.state).empty());
  fixture.Run({PutCall("a", ""), PutCall("a", "")});
  fixture.Ask("compact { revision: 5 }");
  CHECK(Drain(watchers, fixture.state) ==
        std::vector<std::string>{"header { revision: 5 } canceled: true compact_revision: 5"});
}

TEST_CASE("etcd: a waiting watcher repeats nothing when its member's replica begins anew") {
  EtcdFixture fixture;
  EtcdWatchers watchers(fixture.index, [] {});
  Send(watchers, fixture.state, "create_request { key: 'a' }");
  fixture.Run({PutCall("a", "1")});
  const EtcdState earlier = fixture.state;
  fixture.Run({PutCall("a", "2")});
  CHECK(Drain(watchers, fixture.state).size() == 1);
  CHECK(Drain(watchers, EtcdState()).empty());
  CHECK(Drain(watchers, earlier).empty());
  CHECK(Drain(watchers, fixture.state).empty());
  fixture.Run({PutCall("a", "3")});
  CHECK(Drain(watchers, fixture.state).size() == 1);
}

TEST_CASE("etcd: a watcher that is behind on large values catches up in several steps") {
  EtcdFixture fixture;
  EtcdWatchers watchers(fixture.index, [] {});
  Send(watchers, fixture.state, "create_request { key: 'a' }");
  for (int i = 0; i < 4; ++i) fixture.Run({PutCall("a", Bytes(size_t{1} << 20, 'v'))});
  CHECK(Drain(watchers, fixture.state).size() == 4);
}

TEST_CASE("etcd: replicas of the placement driver with different values do not compare equal") {
  const auto replicated_after = [](const Bytes& value) {
    const EtcdState empty;
    EtcdDraft draft(empty);
    REQUIRE(draft.Put("a", value, 0).ok());
    draft.Commit();
    PdMachine machine;
    WriteBatch rows;
    REQUIRE(machine.Apply({.index = LogIndex(1)}, EncodeEtcdCommand(draft.ToCommand()), rows).ok());
    Bytes replicated;
    machine.AppendReplicated(replicated);
    return replicated;
  };
  CHECK(replicated_after("1") == replicated_after("1"));
  CHECK(replicated_after("1") != replicated_after("2"));
}

TEST_CASE("etcd: a request that would look at too many keys is refused, and changes nothing") {
  EtcdFixture fixture;
  for (int i = 0; i < 2500; ++i) fixture.Run({PutCall("k" + std::to_string(i), "")});
  const auto transaction = [](const std::string& entry, int count) {
    std::string text = "txn { success { request_put { key: 'z' } } ";
    for (int i = 0; i < count; ++i) text += entry;
    return text + "}";
  };
  for (const std::string entry : {"success { request_range { key: 'k' range_end: 'l' count_only: true } } ",
                                  "compare { key: 'k' range_end: 'l' target: VERSION version: 1 } "}) {
    const int64_t revision = fixture.state.head().revision;
    CHECK(fixture.Ask(transaction(entry, 101)) == "the request would examine more than 250,000 keys");
    CHECK(fixture.state.head().revision == revision);
    CHECK(fixture.Ask(transaction(entry, 100)).find("succeeded: true") != std::string::npos);
  }
}

TEST_CASE("etcd: a large revision comes whole, or in fragments on request") {
  for (const bool fragment : {false, true}) {
    EtcdFixture deleted;
    for (const char* key : {"a", "b", "c"}) deleted.Run({PutCall(key, Bytes(size_t{1} << 20, 'v'))});
    EtcdWatchers watchers(deleted.index, [] {});
    Send(watchers, deleted.state,
         std::string("create_request { key: 'a' range_end: 'z' prev_kv: true fragment: ") +
             (fragment ? "true }" : "false }"));
    deleted.Ask("delete_range { key: 'a' range_end: 'z' }");
    EtcdWatchers::Responses responses;
    REQUIRE(watchers.Step(deleted.state, responses));
    CHECK(responses.size() == (fragment ? 3 : 1));
    CHECK(responses.front().fragment() == fragment);
    CHECK_FALSE(responses.back().fragment());
  }
}

}  // namespace
}  // namespace orrery
