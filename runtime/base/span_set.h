#pragma once

#include <map>
#include <optional>

#include "runtime/base/key_span.h"

namespace orrery {

/// Returns the span of all keys that begin with `prefix`. It has no upper end if the prefix consists of 0xff bytes.
KeySpan SpanOfPrefix(ByteView prefix);
/// A span around [begin, end) whose bounds have at most `bytes` bytes.
KeySpan ShortenedSpan(ByteView begin, ByteView end, size_t bytes);

/// A set of keys, kept as disjoint spans. Every span that is given to it needs an upper end. Nothing suspends.
class SpanSet {
 public:
  using Spans = std::map<Bytes, Bytes, std::less<>>;  ///< Ends by beginnings.

  void Add(const KeySpan& span);
  void Add(const SpanSet& other);
  void Remove(const KeySpan& span);
  /// Halves the number of spans by adding gaps: those whose two sides have the longest common prefix.
  void Coarsen();

  /// The first keys of the set that lie in `within`.
  std::optional<KeySpan> FirstIn(const KeySpan& within) const;
  bool Covers(const KeySpan& span) const;
  bool Contains(ByteView key) const;

  const Spans& spans() const { return spans_; }
  /// An estimate of its memory.
  size_t bytes() const { return bytes_; }

 private:
  /// The first span that ends after `key`.
  Spans::const_iterator Reaching(ByteView key) const;
  void Insert(Spans::const_iterator before, Bytes begin, Bytes end);
  Spans::const_iterator Erase(Spans::const_iterator span);

  Spans spans_;
  size_t bytes_ = 0;
};

}  // namespace orrery
