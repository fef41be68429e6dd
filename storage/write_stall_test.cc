#include <doctest/doctest.h>

#include <memory>
#include <optional>

#include "runtime/fiber/domain.h"
#include "runtime/fiber/task.h"
#include "runtime/node.h"
#include "runtime/runtime.h"
#include "sim/world.h"
#include "storage/rocks/rocks_engine.h"

namespace orrery {
namespace {

/// Writes without a pause until the engine stalls, and then flushes.
class StallingNode final : public Node {
 public:
  StallingNode(Runtime& runtime, std::optional<Status>& flushed) {
    task_ = runtime.domain.Spawn("writer", [this, &runtime, &flushed] {
      EngineOptions options;
      options.write_buffer_bytes = uint64_t{64} << 10;
      options.write_buffers_max = 2;
      engine_ = OpenRocksEngine(runtime, options).value();
      Status written;
      for (int i = 0; written.ok(); ++i) {
        WriteBatch batch;
        batch.Put(ColumnFamily::kData, std::to_string(i), Bytes(1000, 'v'));
        written = engine_->Apply(batch);
      }
      CHECK(written.code() == StatusCode::kBusy);
      flushed = engine_->Flush();
    });
  }
  void RequestStop() override {}

 private:
  std::unique_ptr<Engine> engine_;
  Task task_;
};

TEST_CASE("Engine: a flush waits for the end of a write stall") {
  uint64_t stalls = 0;
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    std::optional<Status> flushed;
    sim::World world({.choices = {.seed = seed}});
    world.AddNode(NodeId(1), [&](Runtime& runtime) { return std::make_unique<StallingNode>(runtime, flushed); });
    world.BootAll();
    world.RunUntil([&] { return flushed.has_value(); }, seconds(60));
    CHECK(flushed.value_or(Status(StatusCode::kTimeout, "it did not end")).ToString() == "OK");
    stalls += world.ProbeHits()["storage.engine.flush_stalled"];
  }
  CHECK(stalls > 0);
}

}  // namespace
}  // namespace orrery
