#include "faults/readback/checked_reads.h"

#include <fmt/core.h>

#include <utility>

#include "storage/cache/version_keys.h"
#include "storage/journal/deferred_rows.h"
#include "storage/journal/log_rows.h"

namespace orrery::faults {
namespace {

using WalkPosition = WrittenRows::Position;

WalkPosition ClampToRange(const KeyRange& range, const WalkPosition& from) {
  if (from.forward && (!from.key || *from.key < range.begin)) return {.forward = true, .key = range.begin};
  if (!from.forward && !range.end.empty() && (!from.key || *from.key >= range.end)) {
    return {.forward = false, .key = range.end, .includes_key = false};
  }
  return from;
}

bool LiesAhead(const WalkPosition& from, ByteView key) {
  if (!from.key) return true;
  if (key == *from.key) return from.includes_key;
  return from.forward == (key > *from.key);
}

class CheckedIterator final : public EngineIterator {
 public:
  CheckedIterator(std::unique_ptr<EngineIterator> rows, KeyRange range, ReadCheck check, bool may_skip_rows,
                  uint64_t after)
      : rows_(std::move(rows)),
        range_(std::move(range)),
        check_(std::move(check)),
        may_skip_rows_(may_skip_rows),
        after_(after) {}

  void SeekToFirst() override {
    rows_->SeekToFirst();
    Moved({.forward = true});
  }
  void SeekToLast() override {
    rows_->SeekToLast();
    Moved({.forward = false});
  }
  void Seek(ByteView key) override {
    from_ = key;
    rows_->Seek(key);
    Moved({.forward = true, .key = from_});
  }
  void SeekForPrev(ByteView key) override {
    from_ = key;
    rows_->SeekForPrev(key);
    Moved({.forward = false, .key = from_});
  }
  void Next() override {
    from_ = rows_->key();
    rows_->Next();
    Moved({.forward = true, .key = from_, .includes_key = false});
  }
  void Prev() override {
    from_ = rows_->key();
    rows_->Prev();
    Moved({.forward = false, .key = from_, .includes_key = false});
  }

  bool Valid() const override { return rows_->Valid(); }
  ByteView key() const override { return rows_->key(); }
  ByteView value() const override { return rows_->value(); }
  Status status() const override { return rows_->status(); }
  void Expect(uint32_t rows) override { rows_->Expect(rows); }
  void BypassCache() override { rows_->BypassCache(); }
  void NoteDead(ByteView begin, ByteView end, uint64_t dead_at, uint64_t rows) override {
    rows_->NoteDead(begin, end, dead_at, rows);
  }

 private:
  void Moved(const WalkPosition& from) const {
    if (rows_->Valid()) {
      check_.OnMove(range_, from, ReadCheck::Row{rows_->key(), rows_->value()}, may_skip_rows_, after_);
    } else if (rows_->status().ok()) {
      check_.OnMove(range_, from, std::nullopt, may_skip_rows_, after_);
    }
  }

  const std::unique_ptr<EngineIterator> rows_;
  const KeyRange range_;
  const ReadCheck check_;
  const bool may_skip_rows_;
  const uint64_t after_;
  Bytes from_;  ///< A copy, because the key may be a view that dies with the move.
};

class CheckedSnapshot final : public EngineSnapshot {
 public:
  CheckedSnapshot(std::unique_ptr<EngineSnapshot> snapshot, ReadCheck check)
      : snapshot_(std::move(snapshot)), check_(std::move(check)) {}

  Result<std::optional<Bytes>> Get(ColumnFamily family, ByteView key) override {
    Result<std::optional<Bytes>> answer = snapshot_->Get(family, key);
    check_.OnGet(family, key, answer);
    return answer;
  }
  std::optional<Result<std::optional<Bytes>>> TryGet(ColumnFamily family, ByteView key) override {
    std::optional<Result<std::optional<Bytes>>> answer = snapshot_->TryGet(family, key);
    if (answer) check_.OnGet(family, key, *answer);
    return answer;
  }
  std::unique_ptr<EngineIterator> NewIterator(const KeyRange& range) override {
    return CheckIterator(snapshot_->NewIterator(range), range, check_);
  }
  Status ScanNow(const KeyRange& range, FunctionRef<bool(ByteView, ByteView)> visit) override {
    return check_.ScanNow(*snapshot_, range, visit);
  }
  std::unique_ptr<EngineIterator> NewScan(const KeyRange& range, uint64_t at) override {
    return CheckIterator(snapshot_->NewScan(range, at), range, check_, at != 0);
  }
  void Confine(const std::shared_ptr<const void>& owner, ByteView begin, ByteView end) override {
    snapshot_->Confine(owner, begin, end);
  }
  std::unique_ptr<EngineIterator> NewRecentScan(const KeyRange& range, uint64_t after) override {
    return CheckIterator(snapshot_->NewRecentScan(range, after), range, check_, false, after);
  }
  /// Any rough description is legal.
  Result<SampledRange> Sample(const KeyRange& range) override { return snapshot_->Sample(range); }
  Result<std::optional<EngineVersion>> GetNewest(ByteView row_key) override {
    Result<std::optional<EngineVersion>> newest = snapshot_->GetNewest(row_key);
    if (newest.ok()) check_.OnNewest(row_key, *newest);
    return newest;
  }
  const CachedKey* TryGetNewestUnlocked(ByteView row_key) override {
    const CachedKey* const cached = snapshot_->TryGetNewestUnlocked(row_key);
    if (cached == nullptr) return nullptr;
    check_.OnNewest(row_key, cached->newest);
    check_.OnGet(ColumnFamily::kLock, row_key, std::optional<Bytes>());
    return cached;
  }
  void CacheLongValue(ByteView row_key, uint64_t at, ByteView value) override {
    snapshot_->CacheLongValue(row_key, at, value);
  }

 private:
  const std::unique_ptr<EngineSnapshot> snapshot_;
  const ReadCheck check_;
};

}  // namespace

bool ReadCheck::IsJudged(ColumnFamily family, ByteView key) const {
  if (log_rows_ == LogRows::kIgnored && journal::LogRow::Of(family, key)) return false;
  // Deletions are never deferred.
  const bool may_be_deferred = journal::DeferredRow::Of(family, key) && state_->Find(family, key) != nullptr;
  if (deferred_rows_ == DeferredRows::kIgnored && may_be_deferred) return false;
  return !IsEnginesOwnRow(family, key) && !state_->IsBeingImported(family, key);
}

void ReadCheck::Compare(const char* read, ColumnFamily family, ByteView key, std::optional<ByteView> stored) const {
  const Bytes* const written = state_->Find(family, key);
  if ((written == nullptr ? !stored : stored == ByteView(*written)) || !IsJudged(family, key)) return;
  const std::string row = RowText(family, key);
  if (!stored) return report_("stored-row", fmt::format("{} misses the {}", read, row), "missing");
  if (written == nullptr) {
    return report_("stored-row", fmt::format("{} finds the {}, which was deleted or never written", read, row),
                   "extra");
  }
  report_("stored-row",
          fmt::format(R"({} finds "{}" in the {}, but "{}" was written)", read, Printable(*stored), row,
                      Printable(*written)),
          "different");
}

void ReadCheck::OnGet(ColumnFamily family, ByteView key, const Result<std::optional<Bytes>>& answer) const {
  if (answer.ok()) Compare("a point read", family, key, *answer);
}

void ReadCheck::OnNewest(ByteView row_key, const std::optional<EngineVersion>& newest) const {
  const KeyRange versions{.family = ColumnFamily::kWrite, .begin = Bytes(row_key), .end = BehindVersions(row_key)};
  if (!newest) return OnMove(versions, {}, std::nullopt, false);
  Bytes key(row_key);
  Encoder(key).BigEndian64(~newest->at);
  OnMove(versions, {}, Row{key, newest->value}, false);
}

void ReadCheck::OnMove(const KeyRange& range, WalkPosition from, const std::optional<Row>& to, bool may_skip_rows,
                       uint64_t after) const {
  const auto is_promised = [after](ByteView key) { return after == 0 || TimestampOfVersion(key) > after; };
  from = ClampToRange(range, from);
  const char* const read = from.forward ? "a forward scan" : "a backward scan";
  if (to && !(RangeHolds(range, to->key) && LiesAhead(from, to->key))) {
    return report_("stored-row",
                   fmt::format("{} finds the {} out of order or bounds", read, RowText(range.family, to->key)),
                   "order");
  }
  while (!may_skip_rows) {
    const auto* const passed = state_->Nearest(range.family, from);
    if (passed == nullptr || !RangeHolds(range, passed->first)) break;
    from = {.forward = from.forward, .key = passed->first, .includes_key = false};
    if (to && !LiesAhead(from, to->key)) break;
    if (is_promised(passed->first)) Compare(read, range.family, passed->first, std::nullopt);
  }
  if (to && is_promised(to->key)) Compare(read, range.family, to->key, to->value);
}

Status ReadCheck::ScanNow(EngineReader& reader, const KeyRange& range,
                          FunctionRef<bool(ByteView, ByteView)> visit) const {
  WalkPosition from;
  Bytes last;
  bool goes_on = true;
  ORRERY_RETURN_IF_ERROR(reader.ScanNow(range, [&](ByteView key, ByteView value) {
    OnMove(range, from, Row{key, value}, false);
    last = key;
    from = {.forward = true, .key = last, .includes_key = false};
    goes_on = visit(key, value);
    return goes_on;
  }));
  if (goes_on) OnMove(range, from, std::nullopt, false);
  return Status::Ok();
}

std::unique_ptr<EngineIterator> CheckIterator(std::unique_ptr<EngineIterator> rows, const KeyRange& range,
                                              const ReadCheck& check, bool may_skip_rows, uint64_t after) {
  return std::make_unique<CheckedIterator>(std::move(rows), range, check, may_skip_rows, after);
}

std::unique_ptr<EngineSnapshot> CheckSnapshot(std::unique_ptr<EngineSnapshot> snapshot, const ReadCheck& check) {
  return std::make_unique<CheckedSnapshot>(std::move(snapshot), check);
}

}  // namespace orrery::faults
