// libFuzzer target: the files that a campaign reads from its shards and its history, and the options that name seeds.

#include "faults/campaign/history/failure_states.h"
#include "faults/campaign/history/known_failures.h"
#include "faults/campaign/history/ledger.h"
#include "faults/campaign/results_folder.h"
#include "faults/campaign/schedule.h"
#include "faults/campaign/shard.h"
#include "faults/inject/procedure_watch.h"
#include "faults/run/signature.h"
#include "runtime/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace orrery::faults;
  const std::string text(reinterpret_cast<const char*>(data), size);
  if (const auto run = ParseRunRecord(text, "run.json"); run.ok()) {
    const RunRecord again = ParseRunRecord(FormatRunRecord(*run), "run.json").value();
    for (const TrackedFailure& failure : TrackFailures({*run, RunRecord(), again}))
      ORRERY_ASSERT(!failure.states.empty());
  }
  if (const auto shard = ParseShardRecord(text, "."); shard.ok()) {
    ORRERY_ASSERT(ParseShardRecord(FormatShardRecord(*shard), ".").ok());
  }
  if (const auto ledger = ParseLedger(text, "ledger.json"); ledger.ok()) {
    ORRERY_ASSERT(ParseLedger(ledger->ToJson(), "ledger.json").ok());
  }
  ParseResults(text, "results.jsonl",
               [](const SeedResult& result, uint64_t /*line*/) {
                 ORRERY_ASSERT(ParseResultLine(ToResultLine(result, "")).ok() &&
                               MatchesSignature(result.signature, result.signature));
               })
      .status()
      .IgnoreError();
  ParseKnownFailures(text, "known_failures.toml").status().IgnoreError();
  ParseShares(text).status().IgnoreError();
  ParseShardNumber(text).status().IgnoreError();
  ParseCrashStep(text).status().IgnoreError();
  return 0;
}
