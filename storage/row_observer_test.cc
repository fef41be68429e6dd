#include <doctest/doctest.h>
#include <utility>

#include "storage/row_observer.h"
#include "storage/testing/sim_harness.h"

namespace orrery::testing {
namespace {

/// Its summary is the last key that was written.
struct LastKeyObserver final : RowObserver {
  void OnWrite(const WriteBatch& batch) override {
    batch.ForEach([this](const WriteBatch::Change& change) { summary = change.key; });
  }
  void OnImport(const KeyRange& /*range*/) override {}
  std::optional<Bytes> TakeSummary() override { return std::exchange(summary, std::nullopt); }

  std::optional<Bytes> summary;
};

TEST_CASE("RowObserver: a summary is returned only if no row can have entered behind its back") {
  SimHarness harness(Random(1));
  const auto put = [](Engine& engine, ByteView key) {
    WriteBatch batch;
    batch.Put(ColumnFamily::kData, key, "v");
    REQUIRE(engine.Apply(batch).ok());
    REQUIRE(engine.Sync().ok());
  };
  const auto observe = [&](ByteView key, bool writes_first = false) {
    LastKeyObserver observer;
    Bytes summary;
    harness.Run([&](Runtime&, Engine& engine) {
      if (writes_first) put(engine, "unobserved");
      summary = engine.Observe(&observer).value_or("none");
      put(engine, key);
    });
    return summary;
  };
  CHECK(observe("a").empty());
  CHECK(observe("b") == "a");
  CHECK(observe("c", true) == "none");
  CHECK(observe("d") == "c");
  // As an earlier release or an offline tool does.
  harness.Run([&](Runtime&, Engine& engine) { put(engine, "unobserved"); });
  CHECK(observe("e") == "none");
}

}  // namespace
}  // namespace orrery::testing
