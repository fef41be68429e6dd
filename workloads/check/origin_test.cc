#include <doctest/doctest.h>

#include <sstream>

#include "workloads/check/history_json.h"
#include "workloads/check/laws.h"

namespace orrery::check {
namespace {

TEST_CASE("Origin: the witness of a wrong total gives reader, time and timestamp, also from a file") {
  History history;
  const MicroOp read = Read(history.Text("a"), history.Int(99));
  history.Complete(history.Invoke(3, {read}, 1'200'000'000), Outcome::kFail, {read}, 1'200'000'000);
  const OpIndex reader = history.Invoke(4, {read}, 1'200'000'000);
  history.Complete(reader, Outcome::kOk, {read}, 1'250'000'999);
  history.SetOrigin(reader, {.client = "bank0/client2", .ordinal = 28, .start_ts = 7, .commit_ts = 9});
  const std::string expected = "by bank0/client2 #28 (1.200000 to 1.250000 s, start_ts 7, commit_ts 9): r a 99; ok";
  CHECK(CheckBankLaw(history, {.total = 100, .accounts = 1})->ToString().find(expected) != std::string::npos);

  std::ostringstream file;
  WriteJsonHistory(history, file);
  const Result<History> again = ReadJsonHistory(file.str());
  REQUIRE(again.ok());
  CHECK(again->Describe(reader).ends_with(expected));
  CHECK(again->DescribeClient(0) == "process 3");
}

TEST_CASE("Origin: fields of another type are ignored, and a client's name is escaped") {
  const Result<History> history =
      ReadJsonHistory(R"({"type":"invoke","process":0,"client":7,"start_ts":"x","ops":[["w",1,1]]}
{"type":"invoke","process":1,"client":"a\nb","ordinal":-1,"ops":[["w",1,2]]})");
  REQUIRE(history.ok());
  CHECK(history->origin(0) == Origin());
  CHECK(history->DescribeClient(1) == "a\\x0ab");
}

}  // namespace
}  // namespace orrery::check
