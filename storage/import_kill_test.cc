#include <doctest/doctest.h>

#include "storage/range_export.h"
#include "storage/testing/model_engine.h"
#include "storage/testing/sim_harness.h"

namespace orrery::testing {
namespace {

TEST_CASE("Import: after a kill at any of its last disk operations the store opens with the new rows") {
  constexpr uint64_t kLastOperations = 6;
  const KeyRange range{ColumnFamily::kData, "a", ""};
  ModelEngine source;
  source.families()[static_cast<size_t>(range.family)]["key"] = "new";
  uint64_t operations = 0;
  for (uint64_t left = 0; left <= kLastOperations; ++left) {
    CAPTURE(left);
    SimHarness harness{Random(9)};
    const auto import_rows = [&](Runtime&, Engine& engine) {
      const uint64_t before = harness.disk().mutations();
      if (left > 0) harness.disk().FreezeAtMutation(operations + 1 - left);
      RangeExport rows(source.TakeSnapshot(), {range}, {.chunk_bytes = 2000});
      const auto import = engine.BeginImport("r", std::vector{range}).value();
      for (auto chunk = rows.NextChunk(); chunk.value(); chunk = rows.NextChunk()) {
        REQUIRE(import->AddChunk(*chunk.value()).ok());
      }
      import->Finish(WriteBatch()).IgnoreError();  // The next start tells.
      if (left == 0) operations = harness.disk().mutations() - before;
    };
    harness.RunAndCrash(import_rows, false).IgnoreError();
    harness.Run([&](Runtime&, Engine& engine) { CHECK(engine.Get(range.family, "key").value() == "new"); });
  }
}

}  // namespace
}  // namespace orrery::testing
