#include "pd/resolved_marks.h"

#include <algorithm>
#include <optional>

#include "api/keys/keys.h"
#include "runtime/base/assert.h"

namespace orrery {

ResolvedMarks::ResolvedMarks() : first_key_(RowKey(KeyMode::kTransactional, Keyspace(), "")) {}

template <class Visit>
void ResolvedMarks::VisitBeginnings(ByteView begin, ByteView end, const Visit& visit) {
  marks_.VisitFrom(begin, [&](ByteView key, Timestamp mark) {
    ++steps_;
    if (!end.empty() && key > end) return false;
    visit(key, mark);
    return true;
  });
}

void ResolvedMarks::Raise(ByteView begin, ByteView end, Timestamp to) {
  bool rises = marks_.At(begin) < to;
  VisitBeginnings(begin, end, [&](ByteView key, Timestamp mark) { rises |= key != end && mark < to; });
  if (!rises) return;
  // Only ranges that begin there are cut, joined or changed.
  VisitBeginnings(begin, end, [this](ByteView key, Timestamp mark) {
    if (key <= first_key_) return;
    const auto count = counts_.find(mark);
    ORRERY_ASSERT(count != counts_.end());
    if (--count->second == 0) counts_.erase(count);
  });
  marks_.Raise(begin, end, to);
  VisitBeginnings(begin, end, [this](ByteView key, Timestamp mark) {
    if (key > first_key_) ++counts_[mark];
  });
}

Timestamp ResolvedMarks::Least() const {
  const Timestamp first = marks_.At(first_key_);
  return counts_.empty() ? first : std::min(first, counts_.begin()->first);
}

void ResolvedMarks::VisitAtMost(Timestamp mark, FunctionRef<bool(ByteView, ByteView)> visit) const {
  std::optional<ByteView> begin;  // Of a range whose end is the next key.
  if (marks_.At(first_key_) <= mark) begin = first_key_;
  marks_.VisitFrom(first_key_, [&](ByteView key, Timestamp own) {
    if (key == first_key_) return true;
    const bool goes_on = !begin || visit(*begin, key);
    begin = goes_on && own <= mark ? std::optional(key) : std::nullopt;
    return goes_on;
  });
  if (begin) visit(*begin, ByteView());
}

}  // namespace orrery
