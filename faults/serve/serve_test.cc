#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "faults/serve/pacer.h"
#include "faults/serve/recording_file.h"
#include "faults/serve/resp_transcript.h"
#include "faults/serve/serve_plan.h"
#include "server/redis/session/all_commands.h"

namespace orrery::faults {
namespace {

using Lines = std::vector<std::string>;
using InputKind = ProgramInput::Kind;

ServeRecording Sample() {
  return {.setup = {.build = {.commit = "abc", .patch = "", .rocksdb = "7"},
                    .scenario_name = "s",
                    .scenario_text = "title = \"t\"\n",
                    .seed = UINT64_MAX,
                    .wall_epoch = {12345},
                    .ports = {1, 65535}},
          .ticks = {{0, {{.kind = InputKind::kOpen, .connection = 1, .amount = 1}}},
                    {9,
                     {{.kind = InputKind::kBytes, .connection = 1, .bytes = Bytes("a\0\r\n", 4)},
                      {.kind = InputKind::kCredit, .connection = 1, .amount = 70000}}}},
          .ending = {.last_tick = 10, .signature = "ok", .fingerprint = "f", .program_exit_code = 0}};
}

Bytes ContentOf(const ServeRecording& recording) {
  Bytes content = EncodeSetup(recording.setup);
  for (const RecordedTick& tick : recording.ticks) content += EncodeTick(tick.tick, tick.input);
  return content + EncodeEnding(recording.ending);
}

bool IsRefusedWith(ByteView content, std::string_view words) {
  const Result<ServeRecording> parsed = ParseServeRecording(content, "file");
  return !parsed.ok() && parsed.status().message().find(words) != std::string_view::npos;
}

TEST_CASE("Recording: what is written is read back") {
  const ServeRecording sample = Sample();
  const Result<ServeRecording> parsed = ParseServeRecording(ContentOf(sample), "file");
  REQUIRE(parsed.ok());
  CHECK(parsed->setup == sample.setup);
  CHECK(parsed->ticks == sample.ticks);
  CHECK(parsed->ending == sample.ending);
}

TEST_CASE("Recording: it holds the configuration that its scenario names") {
  ServeRecording sample = Sample();
  sample.setup.scenario_text = "title = 'x'\n[cluster]\nplacement = true\nrandom_knobs = false\nconfig = 'gone.toml'";
  sample.setup.config_text = "cluster_id = 1\n[[store]]\nid = 1\naddress = 'a:1'\n[raft]\ntick_ms = 77";
  const Result<ServeRecording> parsed = ParseServeRecording(ContentOf(sample), "file");
  REQUIRE(parsed.ok());
  CHECK(parsed->setup == sample.setup);
  CHECK(DrawServePlan(parsed->setup, "file")->run.shape.options.region.tick == milliseconds(77));
}

TEST_CASE("Recording: every cut and every changed byte is named as such") {
  const Bytes content = ContentOf(Sample());
  for (size_t i = 0; i < content.size(); ++i) {
    CAPTURE(i);
    CHECK(IsRefusedWith(content.substr(0, i), "file: the recording is cut off"));
    Bytes changed = content;
    changed[i] ^= 0x40;
    CHECK(IsRefusedWith(changed, i <= content.find('\n') ? "this build reads only" : "damaged at byte"));
  }
  CHECK(IsRefusedWith(content + "\n", "damaged at byte " + std::to_string(content.size())));
}

TEST_CASE("Recording: parts that do not fit together are refused") {
  const auto refused = [](void (*edit)(ServeRecording&)) {
    ServeRecording recording = Sample();
    edit(recording);
    return IsRefusedWith(ContentOf(recording), "damaged");
  };
  CHECK(refused([](ServeRecording& r) { r.ticks[0].input[0].amount = 2; }));
  CHECK(refused([](ServeRecording& r) { r.ticks[1].input.push_back(r.ticks[0].input[0]); }));
  CHECK(refused([](ServeRecording& r) { r.ticks[1].tick = 0; }));
  CHECK(refused([](ServeRecording& r) { r.ending.last_tick = 9; }));
  CHECK(refused([](ServeRecording& r) { r.setup.wall_epoch.nanos = INT64_MAX; }));
}

TEST_CASE("Pacer: no tick is early, and a long delay is not made up for") {
  Pacer pacer;
  CHECK(pacer.WaitBefore(4, microseconds(100)) == microseconds(900));
  CHECK(pacer.WaitBefore(5, milliseconds(30)) == Duration(0));
  CHECK(pacer.slip() == Duration(0));
  CHECK(pacer.WaitBefore(8, seconds(2)) == Duration(0));
  CHECK(pacer.slip() == seconds(2) - milliseconds(2) - Pacer::kCatchUpMax);
  CHECK(pacer.WaitBefore(9 + Pacer::kCatchUpMax / kServeTick, seconds(2)) == kServeTick);
}

struct Transcribing {
  RedisCommandTable commands = AllRedisCommands();
  RespTranscript transcript{commands};
};

TEST_CASE_FIXTURE(Transcribing, "RespTranscript: replies find their commands, in whatever pieces they arrive") {
  CHECK(transcript.OnRequestBytes("*2\r\n$4\r\nincr\r\n$1\r").empty());
  CHECK(transcript.OnRequestBytes("\na\r\nMGET a b\r\nHGETALL h\r\nSET a 1\r\nGET a\r\n") ==
        Lines{R"(INCR key "a")", R"(MGET key "a" key "b")", R"(HGETALL key "h")", R"(SET key "a" "1")",
              R"(GET key "a")"});
  Lines replies;
  for (const char c : std::string(":5\r\n*2\r\n$2\r\n\r\n\r\n$-1\r\n%1\r\n+f\r\n*0\r\n-UNKNOWN why\r\n")) {
    for (const std::string& line : transcript.OnReplyBytes({&c, 1})) replies.push_back(line);
  }
  CHECK(replies == Lines{R"(INCR key "a" -> 5)", R"(MGET key "a" key "b" -> ["\x0d\x0a", nil])",
                         R"(HGETALL key "h" -> [f, []])", R"(SET key "a" -> error UNKNOWN why)"});
  CHECK(transcript.unanswered() == std::deque<std::string>{R"(GET key "a")"});
}

TEST_CASE_FIXTURE(Transcribing, "RespTranscript: messages are not taken for replies") {
  transcript.OnRequestBytes("SUBSCRIBE news\r\nPING\r\n");
  CHECK(transcript.OnReplyBytes(">2\r\n+message\r\n_\r\n") == Lines{"[message, nil]"});
  CHECK(transcript.unanswered().empty());
}

TEST_CASE_FIXTURE(Transcribing, "RespTranscript: credentials are hidden") {
  CHECK(transcript.OnRequestBytes("ACL SETUSER ann >secret\r\nAuth ann secret\r\nhello 3 auth ann secret\r\n") ==
        Lines{"ACL (credentials hidden)", "AUTH (credentials hidden)", "HELLO \"3\" (credentials hidden)"});
  CHECK(transcript.OnReplyBytes("-ERR unknown command 'ACL', with args beginning with: '>secret'\r\n") ==
        Lines{R"(ACL -> error ERR unknown command 'ACL')"});
}

TEST_CASE_FIXTURE(Transcribing, "RespTranscript: lines are short, and data cannot pass for a key") {
  CHECK(transcript.OnRequestBytes("SET \"a\\xff\\\"\" \"my key \"\r\n") ==
        Lines{R"(SET key "a\xff\x22" "my key\x20")"});
  std::string request = "RPUSH list";
  std::string reply = "*1000\r\n";
  for (int i = 0; i < 1000; ++i) {
    request += " " + std::string(60, 'v');
    reply += ":1\r\n";
  }
  const std::string line = transcript.OnRequestBytes(request + "\r\n").at(0);
  CHECK(line.size() < 1000);
  CHECK(line.ends_with(" and 990 more"));
  CHECK(transcript.OnReplyBytes(reply).at(0).size() < 300);
  CHECK(transcript.OnRequestBytes("*1\r\nnonsense\r\n").at(0).starts_with("not a command"));
  CHECK(transcript.OnRequestBytes("PING\r\n").empty());
}

}  // namespace
}  // namespace orrery::faults
