#pragma once

#include <boost/intrusive/list.hpp>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>

#include "runtime/base/bytes.h"
#include "storage/key_range.h"

namespace orrery {

/// Knows the open snapshots of an engine, and which keys each of them may read. A reader may end on any thread. All
/// other calls belong on the event loop, and none suspends. Internal.
class StateReaders {
 public:
  /// Registers a reader of the state with the given number for as long as it exists.
  class Reader : public boost::intrusive::list_base_hook<> {
   public:
    Reader(StateReaders& all, uint64_t state) : all_(all), state_(state) {
      const std::lock_guard lock(all_.mutex_);
      all_.readers_.push_back(*this);
    }
    ~Reader() {
      const std::lock_guard lock(all_.mutex_);
      all_.readers_.erase(all_.readers_.iterator_to(*this));
    }
    Reader(const Reader&) = delete;
    Reader& operator=(const Reader&) = delete;

    /// As EngineSnapshot::Confine.
    void Confine(std::shared_ptr<const void> owner, ByteView begin, ByteView end) {
      owner_ = std::move(owner);
      begin_ = begin;
      end_ = end;
    }

   private:
    friend class StateReaders;

    StateReaders& all_;
    const uint64_t state_;
    std::shared_ptr<const void> owner_;
    ByteView begin_;
    ByteView end_;
  };

  /// Whether a reader of a state before `state` may read keys of `range`.
  bool HasEarlier(uint64_t state, const KeyRange& range) const {
    const std::lock_guard lock(mutex_);
    return std::ranges::any_of(readers_, [&](const Reader& reader) {
      return reader.state_ < state && (reader.end_.empty() || range.begin < reader.end_) &&
             (range.end.empty() || reader.begin_ < range.end);
    });
  }

 private:
  mutable std::mutex mutex_;
  boost::intrusive::list<Reader> readers_;
};

}  // namespace orrery
