#include "faults/run/signature.h"

#include <doctest/doctest.h>

#include "faults/run/simulation.h"
#include "sim/crash/crash_report.h"

namespace orrery::faults {
namespace {

using sim::ExitCode;

TEST_CASE("Signature: the law and its class, nothing of the run") {
  SimulationReport report;
  CHECK(Signature(report) == "ok");
  report = {.seed = 7, .exit_code = ExitCode::kSafety, .outcome = "lost-write", .words = "set: element 17 is missing"};
  CHECK(Signature(report) == "safety/lost-write");
  report = {.exit_code = ExitCode::kLiveness, .outcome = "no-progress", .symptom = "clients"};
  CHECK(Signature(report) == "liveness/no-progress/clients");
}

TEST_CASE("Signature: an assertion is its file and condition, wherever the sources are") {
  CHECK(AssertionSite("/home/a/raft/tree/raft/core/log.cc", "a <= b") == "raft/core/log.cc: a <= b");
  CHECK(AssertionSite("../x/raft/core/log.cc", " a <= b ") == "raft/core/log.cc: a <= b");
  CHECK(AssertionSite("./table/block_based/block.cc", "size > 0") == "table/block_based/block.cc: size > 0");
}

TEST_CASE("Signature: the reason of an exit has no numbers and names of one run") {
  CHECK(MessageForm("region 1: entry 17 of term 4 is missing") == "region #: entry # of term # is missing");
  CHECK(MessageForm("engine/000012.sst: stored 0xAB12, not 3f") == "engine/#.sst: stored #, not #");
  CHECK(MessageForm("two\nlines\x01") == "two?lines?");
  CHECK(MessageForm("") == "");
  CHECK(MessageForm(std::string(300, 'x')).size() == 100);
}

TEST_CASE("Signature: a crash is its site alone") {
  const SimulationReport report{.exit_code = ExitCode::kNodeCrashed,
                                .outcome = "node-crashed",
                                .symptom = AssertionSite("/src/storage/engine.cc", "open_")};
  CHECK(Signature(report) == "node_crashed/storage/engine.cc: open_");
}

TEST_CASE("Signature: a crash names its place, and what release 0.4.0 called it still matches") {
  const auto signature = [](bool of_module, const char* event, const char* file = "") {
    const sim::Crash crash{.is_of_module = of_module, .event = event, .assertion_file = file, .place = "F"};
    return Signature(
        {.exit_code = ExitCode::kNodeCrashed, .outcome = "node-crashed", .symptom = SymptomOfCrash(crash)});
  };
  CHECK(signature(false, "open_", "storage/engine.cc") == "node_crashed/storage/engine.cc: open_");
  CHECK(signature(true, "sold", "/home/a/shop.cc") == "node_crashed/module/shop.cc: sold @ F");
  const std::pair<std::string, std::string> coarse_and_fine[] = {
      {"node_crashed/Segmentation fault", signature(false, "Segmentation fault")},
      {"node_crashed/Aborted", signature(true, "uncaught int")},
      {"node_crashed/runtime/base/status.h: ok()", signature(false, "ok()", "runtime/base/status.h")},
      {"node_crashed//home/a/shop.cc: sold", signature(true, "sold", "/home/b/shop.cc")},
      {"node_crashed/sim/interpose/os_interposer.cc: node code stays off the operating system",
       signature(true, "calls rand")},
      {"node_crashed/sim/rocks/hooks.cc: unreachable", signature(true, "calls pthread_create")},
      {"harness/no-report", signature(true, "calls exit")},
      {"undecided/wall-limit", signature(true, "blocks")},
      {"undecided/cpu-limit", "undecided/cpu-limit/everything"},
      {"safety/exception", "safety/exception/std::out_of_range @ F"},
      {"not_reproduced/node_crashed/Bus error", "not_reproduced/" + signature(false, "Bus error")}};
  for (const auto& row : coarse_and_fine) {
    CAPTURE(row.second);
    CHECK_FALSE(CoarseSignatureWarning(row.first, row.second).empty());
    CHECK_FALSE(MatchesSignature(row.second, row.first));
    for (const auto& other : coarse_and_fine) CHECK(MatchesSignature(other.first, row.second) == (other == row));
  }
}

}  // namespace
}  // namespace orrery::faults
