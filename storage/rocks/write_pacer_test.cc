#include "storage/rocks/write_pacer.h"

#include <doctest/doctest.h>
#include <rocksdb/system_clock.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <vector>

#include "storage/testing/sim_harness.h"

namespace orrery::testing {
namespace {

constexpr uint64_t kPacedMiB = uint64_t{1} << 20;

/// Time passes only in sleeps.
class SleepersClock final : public rocksdb::SystemClockWrapper {
 public:
  SleepersClock() : SystemClockWrapper(rocksdb::SystemClock::Default()) {}
  const char* Name() const override { return "SleepersClock"; }
  uint64_t NowNanos() override { return (1'000'000'000 + slept_micros) * 1000; }
  void SleepForMicroseconds(int micros) override {
    slept_micros += static_cast<uint64_t>(micros);
    longest_micros = std::max(longest_micros, micros);
  }

  uint64_t slept_micros = 0;
  int longest_micros = 0;
};

uint64_t MillisFor40MiB(const EngineOptions& options, const WritePacer::Load& load) {
  SleepersClock clock;
  WritePacer pacer(options);
  pacer.Start([&] { return load; });
  pacer.Pace(40 * kPacedMiB, clock);
  CHECK(clock.longest_micros < 10'000);
  CHECK(pacer.paused_micros() == clock.slept_micros);
  return clock.slept_micros / 1000;
}

TEST_CASE("Pacing: the rate rises with each kind of backlog, and has no limit well before writes are throttled") {
  const EngineOptions options;
  CHECK(MillisFor40MiB(options, {}) == 975);
  uint64_t before = 1000;
  for (uint64_t files = 4; files <= 13; ++files) {
    const uint64_t millis = MillisFor40MiB(options, {.backlog = {.level0_files = files}});
    CHECK(millis < before);
    before = millis;
  }
  CHECK(before == 0);
  CHECK(MillisFor40MiB(options, {.backlog = {.compaction_bytes = 8192 * kPacedMiB}}) == 475);
  CHECK(MillisFor40MiB(options, {.backlog = {.compaction_bytes = 16384 * kPacedMiB}}) == 0);
  CHECK(MillisFor40MiB(options, {.backlog = {.unflushed_buffers = 1}, .refilled_bytes = 8 * kPacedMiB}) == 475);
  CHECK(MillisFor40MiB(options, {.backlog = {.unflushed_buffers = 2}}) == 0);
  CHECK(MillisFor40MiB({.level0_stop_files = 6}, {}) == 0);
  CHECK(MillisFor40MiB({.write_buffer_bytes = kPacedMiB}, {}) == 0);
}

TEST_CASE("Pacing: however fast writes come, the pauses of a flush are over before the next buffer is full") {
  for (const uint64_t buffer_bytes : {8 * kPacedMiB, 32 * kPacedMiB, 512 * kPacedMiB}) {
    for (const uint64_t bytes_per_micro : {1U, 10U, 100U, 500U}) {
      SleepersClock clock;
      WritePacer pacer({.write_buffer_bytes = buffer_bytes});
      pacer.Start([&] {
        return WritePacer::Load{.backlog = {.unflushed_buffers = 1},
                                .refilled_bytes = clock.slept_micros * bytes_per_micro};
      });
      pacer.Pace(buffer_bytes, clock);
      CHECK(clock.slept_micros > 0);
      CHECK(clock.slept_micros * bytes_per_micro < buffer_bytes / 4 * 3);
    }
  }
}

TEST_CASE("Pacing: nothing pauses before the start, while somebody waits, or after the end") {
  SleepersClock clock;
  WritePacer pacer{EngineOptions()};
  pacer.Pace(8 * kPacedMiB, clock);
  pacer.Start([] { return WritePacer::Load(); });
  {
    const WritePacer::Hurry hurry(pacer);
    pacer.Pace(8 * kPacedMiB, clock);
  }
  CHECK(clock.slept_micros == 0);
  pacer.Pace(8 * kPacedMiB, clock);
  CHECK(clock.slept_micros == 175'000);
  pacer.Stop();
  pacer.Pace(8 * kPacedMiB, clock);
  CHECK(clock.slept_micros == 175'000);
}

TEST_CASE("Pacing: an engine's own flush takes simulated time, and one that is asked for does not") {
  const auto paused_micros = [](Engine& engine) {
    const std::vector<EngineFigure> figures = engine.Figures();
    return std::ranges::find(figures, std::string_view("paced_microseconds"), &EngineFigure::name)->value;
  };
  const auto write = [](Engine& engine, int rows) {
    for (int row = 0; row < rows; ++row) {
      WriteBatch batch;
      batch.Put(ColumnFamily::kData, std::to_string(row), Bytes(20'000, 'v'));
      REQUIRE(engine.Apply(batch).ok());
    }
  };
  SimHarness harness{Random(1), EngineOptions{.write_buffer_bytes = 8 * kPacedMiB}};
  harness.Encrypt();
  harness.Run([&](Runtime& runtime, Engine& engine) {
    write(engine, 200);
    REQUIRE(engine.Flush().ok());
    CHECK(paused_micros(engine) == 0);
    write(engine, 430);
    runtime.scheduler.SleepFor(seconds(5));
    CHECK(engine.Backlog().unflushed_buffers == 0);
    CHECK(paused_micros(engine) > 50'000);
    CHECK(paused_micros(engine) < 210'000);
  });
}

TEST_CASE("Pacing: three stores in a row compact at different numbers of files, all of them valid") {
  for (uint64_t first = 1; first < 5; ++first) {
    std::set<int> numbers;
    for (uint64_t store = first; store < first + 3; ++store) numbers.insert(StaggeredCompactionFiles({}, store));
    CHECK(numbers == std::set{4, 5, 6});
  }
  for (int files = 2; files <= 64; ++files) {
    for (const int stop : {files + 2, 2 * files + 2, 256}) {
      EngineOptions options{.level0_compaction_files = files, .level0_stop_files = stop};
      CHECK(StaggeredCompactionFiles(options, 1) == files);
      options.level0_compaction_files = StaggeredCompactionFiles(options, 3);
      CHECK(options.Validate().ok());
    }
  }
}

}  // namespace
}  // namespace orrery::testing
