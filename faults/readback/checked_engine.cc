#include "faults/readback/checked_engine.h"

#include <fmt/core.h>

#include <utility>

#include "faults/readback/checked_reads.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task.h"
#include "runtime/runtime.h"
#include "sim/heap_account.h"
#include "storage/key_codec.h"
#include "storage/snapshot_chunk.h"

namespace orrery::faults {
namespace {

constexpr Duration kEngineLookInterval = milliseconds(250);

class CheckedImport final : public RangeImport {
 public:
  /// `rows` and `was_rewritten` outlive it.
  CheckedImport(std::unique_ptr<RangeImport> import, std::span<const KeyRange> ranges, WrittenRows& rows,
                bool& was_rewritten)
      : import_(std::move(import)), ranges_(ranges.begin(), ranges.end()), rows_(rows), was_rewritten_(was_rewritten) {}

  Status AddChunk(ByteView chunk) override {
    ORRERY_RETURN_IF_ERROR(import_->AddChunk(chunk));
    const sim::HeapAccount::Scope of_the_harness(0);
    const Result<SnapshotChunk> decoded = DecodeSnapshotChunk(chunk);
    ORRERY_ASSERT_THAT(decoded.ok(), "the engine has accepted a damaged chunk");
    for (const SnapshotRow& row : decoded->rows) {
      staged_.at(static_cast<size_t>(row.family))[Bytes(row.key)] = std::make_shared<const Bytes>(row.value);
    }
    return Status::Ok();
  }
  uint64_t chunks() const override { return import_->chunks(); }
  bool complete() const override { return import_->complete(); }

  Status Finish(const WriteBatch& final_batch) override {
    const uint64_t earlier_batches = rows_.batches();
    const auto import = rows_.BeginImport(std::move(ranges_), std::move(staged_), final_batch);
    ORRERY_RETURN_IF_ERROR(import_->Finish(final_batch));
    rows_.MarkDurable(earlier_batches);
    rows_.EndImport(import);
    was_rewritten_ = true;
    return Status::Ok();
  }

 private:
  const std::unique_ptr<RangeImport> import_;
  std::vector<KeyRange> ranges_;
  WrittenRows::Tables staged_;
  WrittenRows& rows_;
  bool& was_rewritten_;
};

class CheckedEngine final : public Engine {
 public:
  CheckedEngine(Runtime& runtime, std::unique_ptr<Engine> engine, EngineChecks checks)
      : checks_(std::move(checks)), rows_(*checks_.rows), engine_(std::move(engine)) {
    looker_ = runtime.domain.Spawn("read back", [this, &runtime] {
      while (true) {
        runtime.scheduler.SleepFor(kEngineLookInterval);
        checks_.look(*engine_, std::exchange(was_rewritten_, false));
      }
    });
  }

  /// It may suspend, and then answers with any state of that time.
  Result<std::optional<Bytes>> Get(ColumnFamily family, ByteView key) override {
    const ReadCheck check = CheckOfPresent();
    Result<std::optional<Bytes>> answer = engine_->Get(family, key);
    const bool is_steady = !check.state().HasChanged(family, key) && !rows_.Present()->IsBeingImported(family, key);
    if (is_steady) check.OnGet(family, key, answer);
    return answer;
  }
  std::optional<Result<std::optional<Bytes>>> TryGet(ColumnFamily family, ByteView key) override {
    std::optional<Result<std::optional<Bytes>>> answer = engine_->TryGet(family, key);
    if (answer) CheckOfPresent().OnGet(family, key, *answer);
    return answer;
  }
  std::unique_ptr<EngineIterator> NewIterator(const KeyRange& range) override {
    return CheckIterator(engine_->NewIterator(range), range, CheckOfPresent());
  }
  Status ScanNow(const KeyRange& range, FunctionRef<bool(ByteView, ByteView)> visit) override {
    return ReadCheck(rows_.Present(), ReadCheck::LogRows::kJudged, checks_.report).ScanNow(*engine_, range, visit);
  }
  std::unique_ptr<EngineSnapshot> TakeSnapshot() override {
    return CheckSnapshot(engine_->TakeSnapshot(), CheckOfPresent());
  }

  /// Any other error than kBusy has ended the process, and the next open shows whether the batch was written.
  Status Apply(const WriteBatch& batch) override {
    Status status = engine_->Apply(batch);
    if (status.code() == StatusCode::kBusy) return status;
    const std::vector<WrittenRows::Key> swept = LastRowsOfRanges(batch);
    if (const std::optional<WrittenRows::Key> key = rows_.Apply(batch)) {
      checks_.report("stored-row",
                     fmt::format("the {} is written while an import replaces it", RowText(key->first, key->second)),
                     "imported");
    }
    // Nobody else reads a range that has lost its owner.
    for (const auto& [family, key] : swept) {
      if (status.ok()) static_cast<void>(TryGet(family, key));
    }
    return status;
  }
  Status Sync() override {
    const uint64_t batches = rows_.batches();
    ORRERY_RETURN_IF_ERROR(engine_->Sync());
    rows_.MarkDurable(batches);
    return Status::Ok();
  }
  Status Flush() override {
    const uint64_t batches = rows_.batches();
    ORRERY_RETURN_IF_ERROR(Rewritten(engine_->Flush()));
    rows_.MarkDurable(batches);
    return Status::Ok();
  }
  Result<std::unique_ptr<RangeImport>> BeginImport(ByteView import_key, std::span<const KeyRange> ranges) override {
    ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<RangeImport> import, engine_->BeginImport(import_key, ranges));
    return std::unique_ptr<RangeImport>(
        std::make_unique<CheckedImport>(std::move(import), ranges, rows_, was_rewritten_));
  }
  Status StartJournal() override { return Rewritten(engine_->StartJournal()); }
  void DeferRows() override { engine_->DeferRows(); }
  Status Reveal(const KeyRange& range) override { return engine_->Reveal(range); }
  bool HoldsAgedEntries(RegionId region) override { return engine_->HoldsAgedEntries(region); }
  Result<std::vector<Bytes>> ReadEntries(RegionId region, LogIndex begin, LogIndex end, size_t bytes_max) override {
    const ReadCheck check(rows_.Present(), ReadCheck::LogRows::kJudged, checks_.report);
    ORRERY_ASSIGN_OR_RETURN(std::vector<Bytes> values, engine_->ReadEntries(region, begin, end, bytes_max));
    for (size_t i = 0; i < values.size(); ++i) {
      const Bytes key = RaftEntryKey(region, begin + i);
      if (!check.state().HasChanged(ColumnFamily::kRaft, key))
        check.OnGet(ColumnFamily::kRaft, key, std::optional(values[i]));
    }
    return values;
  }
  Status Compact(FunctionRef<bool(uint64_t)> has_room) override { return Rewritten(engine_->Compact(has_room)); }

  uint64_t ApproximateBytes(const KeyRange& range) override { return engine_->ApproximateBytes(range); }
  std::vector<EngineFigure> Figures() override { return engine_->Figures(); }
  EngineBacklog Backlog() override { return engine_->Backlog(); }
  std::optional<Bytes> Observe(RowObserver* observer) override { return engine_->Observe(observer); }
  uint64_t Reclaims() override { return engine_->Reclaims(); }
  DiskReadCounts DiskReads() const override { return engine_->DiskReads(); }
  Status Scrub(uint64_t below, FunctionRef<void(uint64_t, uint64_t)> after_file) override {
    return engine_->Scrub(below, after_file);
  }

 private:
  ReadCheck CheckOfPresent() { return {rows_.Present(), ReadCheck::LogRows::kIgnored, checks_.report}; }

  /// The last written rows of each range that `batch` is about to delete.
  std::vector<WrittenRows::Key> LastRowsOfRanges(const WriteBatch& batch) const {
    constexpr size_t kRowsPerRange = 512;
    std::vector<WrittenRows::Key> keys;
    if (!batch.has_ranges()) return keys;
    batch.ForEach([&](const WriteBatch::Change& change) {
      if (change.kind != WriteBatch::Kind::kDeleteRange) return;
      const WrittenRows::Table& table = rows_.table(change.family);
      auto row = change.value.empty() ? table.end() : table.lower_bound(change.value);
      for (size_t i = 0; i < kRowsPerRange && row != table.begin() && (--row)->first >= change.key; ++i) {
        keys.emplace_back(change.family, row->first);
      }
    });
    return keys;
  }

  Status Rewritten(Status status) {
    was_rewritten_ = true;
    return status;
  }

  const EngineChecks checks_;
  WrittenRows& rows_;
  const std::unique_ptr<Engine> engine_;
  bool was_rewritten_ = false;
  Task looker_;
};

}  // namespace

std::unique_ptr<Engine> CheckEngine(Runtime& runtime, std::unique_ptr<Engine> engine, EngineChecks checks) {
  return std::make_unique<CheckedEngine>(runtime, std::move(engine), std::move(checks));
}

}  // namespace orrery::faults
