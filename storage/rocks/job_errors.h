#pragma once

#include <rocksdb/listener.h>

#include <mutex>

namespace orrery {

/// Remembers why the first background job of a DB failed. RocksDB itself counts such failures, and tells the cause only
/// to whoever writes next, if the failure was grave enough to stop writes: a compaction that finds the disk full is
/// not.
///
/// One per open of one DB, in DBOptions::listeners. May be asked from any thread.
class JobErrors final : public rocksdb::EventListener {
 public:
  /// Ok if none has failed so far.
  rocksdb::Status First() const {
    const std::lock_guard<std::mutex> lock(mutex_);
    return first_;
  }

  void OnBackgroundError(rocksdb::BackgroundErrorReason, rocksdb::Status* error) override {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (first_.ok()) first_ = *error;
  }

 private:
  mutable std::mutex mutex_;
  rocksdb::Status first_;
};

}  // namespace orrery
