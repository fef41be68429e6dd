#pragma once

#include <cstddef>
#include <deque>
#include <utility>

#include "runtime/base/bytes.h"
#include "runtime/fiber/long_work.h"

namespace orrery {

/// Buffers the input of one Redis connection that was received before it could be parsed. Only Clear() suspends.
class RedisReadAhead {
 public:
  /// `total_bytes` counts the buffered bytes of all connections of a listener, and must outlive this object.
  explicit RedisReadAhead(size_t& total_bytes) : total_bytes_(total_bytes) {}
  ~RedisReadAhead() { total_bytes_ -= bytes_; }
  RedisReadAhead(const RedisReadAhead&) = delete;
  RedisReadAhead& operator=(const RedisReadAhead&) = delete;

  size_t bytes() const { return bytes_; }
  size_t total_bytes() const { return total_bytes_; }

  void Push(ByteView piece) {
    constexpr size_t kMergedBytesMax = 4096;
    if (pieces_.empty() || pieces_.back().size() + piece.size() > kMergedBytesMax) pieces_.emplace_back();
    pieces_.back() += piece;
    bytes_ += piece.size();
    total_bytes_ += piece.size();
  }

  /// Removes and returns the oldest piece of input. Requires: bytes() > 0.
  Bytes Pop() {
    Bytes piece = std::move(pieces_.front());
    pieces_.pop_front();
    bytes_ -= piece.size();
    total_bytes_ -= piece.size();
    return piece;
  }

  /// Discards all buffered input. Suspends like YieldAfterWork.
  void Clear() {
    while (bytes_ > 0) YieldAfterWork(WorkOfBytes(Pop().size()));
  }

 private:
  std::deque<Bytes> pieces_;
  size_t bytes_ = 0;
  size_t& total_bytes_;
};

}  // namespace orrery
