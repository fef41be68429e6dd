#pragma once

#include <set>

#include "embedded/rows.h"
#include "embedded/writer.h"

namespace orrery::embedded {

/// What a transaction has written and not yet committed, over the moment at which it began. The same for fibers and for
/// threads: who reads brings a reader of moment().state. In a fiber, every call but Save may yield.
class BufferedTransaction {
 public:
  /// Keys and values that a transaction may write, with what it has overwritten itself.
  static constexpr size_t kBytesMax = size_t{256} << 20;

  explicit BufferedTransaction(Moment moment) : moment_(std::move(moment)) {}

  const Moment& moment() const { return moment_; }
  bool writes() const { return !buffer_.writes().empty(); }

  Result<std::optional<Bytes>> Get(EngineReader& reader, ByteView key) const;
  /// This and `reader` outlive the walk.
  std::unique_ptr<EngineIterator> Walk(EngineReader& reader, const Bounds& bounds) const;

  // kInvalidArgument and kTooLarge naming the key, the value or the transaction. What has kReservedPrefix
  // must have been validated before it was encoded.
  /// `expires_ms` since 1970; 0: never.
  Status Put(ByteView key, ByteView value, uint64_t expires_ms);
  Status Erase(ByteView key);
  /// The commit fails if somebody has changed the key since the transaction began.
  Status RelyOn(ByteView key);

  size_t Save() const { return buffer_.Save(); }
  /// Requires: `savepoint` is at most Save().
  void ReturnTo(size_t savepoint);
  /// As WriteBuffer::Squash. What it frees no longer counts against the limit.
  void Squash(size_t savepoint, FunctionRef<void(ByteView, ByteView)> freed);

  /// A copy of everything, for the writer.
  Write ToWrite() const;
  /// The same, and the transaction is empty afterwards.
  Write Take();

 private:
  Status Count(ByteView key, ByteView value);

  Moment moment_;
  WriteBuffer buffer_;
  std::set<Bytes> relies_on_;
  size_t bytes_ = 0;
};

}  // namespace orrery::embedded
