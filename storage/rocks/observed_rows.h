#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "runtime/base/bytes.h"
#include "storage/key_range.h"
#include "storage/row_observer.h"
#include "storage/write_batch.h"

namespace orrery {

/// Shows an engine's new rows to its RowObserver, and keeps the observer's summary until it is stored. Internal; used
/// on the event loop, where nothing suspends.
class ObservedRows {
 public:
  /// Takes the summary that the previous boot has left, if it had an observer.
  void Resume(std::optional<Bytes> summary) { previous_summary_ = std::move(summary); }
  /// Implements Engine::Observe.
  std::optional<Bytes> Observe(RowObserver* observer) {
    observer_ = observer;
    return std::exchange(previous_summary_, std::nullopt);
  }

  /// Tells the observer of rows that the boot `boot` is about to write.
  void Show(const WriteBatch& batch, uint64_t boot) {
    if (observer_ != nullptr) {
      observer_->OnWrite(batch);
      if (const std::optional<Bytes> summary = observer_->TakeSummary()) {
        unsaved_summary_.clear();
        Encoder(unsaved_summary_).Fixed64(boot).Raw(*summary);
      }
    } else if (previous_summary_) {
      batch.ForEach([this](const WriteBatch::Change& change) {
        if (change.kind == WriteBatch::Kind::kPut && IsReplicated(change.family)) previous_summary_.reset();
      });
    }
  }
  /// Tells the observer that an import has replaced the rows of `range`.
  void ShowReplaced(const KeyRange& range) {
    observer_ != nullptr ? observer_->OnImport(range) : previous_summary_.reset();
  }

  /// The next value of kSummaryKey; empty if the stored one is current.
  const Bytes& unsaved_summary() const { return unsaved_summary_; }
  void NoteSaved() { unsaved_summary_.clear(); }

 private:
  RowObserver* observer_ = nullptr;
  std::optional<Bytes> previous_summary_;
  Bytes unsaved_summary_;
};

}  // namespace orrery
