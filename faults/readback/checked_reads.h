#pragma once

#include <memory>
#include <optional>

#include "faults/readback/written_rows.h"
#include "faults/trace/trace_writer.h"
#include "storage/engine.h"

namespace orrery::faults {

/// Compares the answers of an engine with one state of the rows that were written to it, and reports "stored-row". An
/// error does not count as a wrong answer. It is a small value, and nothing in it suspends.
class ReadCheck {
 public:
  enum class LogRows : uint8_t {
    kJudged,
    kIgnored,  ///< The reader need not see what only the journal holds (Engine::StartJournal).
  };

  /// A store reveals deferred rows before it reads them, so only an audit, which must change nothing, ignores them.
  enum class DeferredRows : uint8_t { kJudged, kIgnored };

  /// `report` outlives the check and its copies.
  ReadCheck(std::shared_ptr<const WrittenRows::View> state, LogRows log_rows, const ViolationSink& report,
            DeferredRows deferred_rows = DeferredRows::kJudged)
      : state_(std::move(state)), log_rows_(log_rows), deferred_rows_(deferred_rows), report_(report) {}

  const WrittenRows::View& state() const { return *state_; }

  void OnGet(ColumnFamily family, ByteView key, const Result<std::optional<Bytes>>& answer) const;
  /// As for EngineSnapshot::GetNewest.
  void OnNewest(ByteView row_key, const std::optional<EngineVersion>& newest) const;

  struct Row {
    ByteView key;
    ByteView value;
  };
  /// A walk through `range` has moved on `from` a position to a row, or without one to its end. Unless `after` is 0,
  /// only the versions above that timestamp are checked, as for EngineSnapshot::NewRecentScan.
  void OnMove(const KeyRange& range, WrittenRows::Position from, const std::optional<Row>& to, bool may_skip_rows,
              uint64_t after = 0) const;

  /// Calls the same method of `reader`, and checks the rows that pass.
  Status ScanNow(EngineReader& reader, const KeyRange& range, FunctionRef<bool(ByteView, ByteView)> visit) const;

 private:
  bool IsJudged(ColumnFamily family, ByteView key) const;
  void Compare(const char* read, ColumnFamily family, ByteView key, std::optional<ByteView> stored) const;

  std::shared_ptr<const WrittenRows::View> state_;
  LogRows log_rows_;
  DeferredRows deferred_rows_;
  const ViolationSink& report_;
};

/// `rows`, which walks `range`, with each of its moves checked.
std::unique_ptr<EngineIterator> CheckIterator(std::unique_ptr<EngineIterator> rows, const KeyRange& range,
                                              const ReadCheck& check, bool may_skip_rows = false, uint64_t after = 0);
/// `snapshot`, with each of its reads checked.
std::unique_ptr<EngineSnapshot> CheckSnapshot(std::unique_ptr<EngineSnapshot> snapshot, const ReadCheck& check);

}  // namespace orrery::faults
