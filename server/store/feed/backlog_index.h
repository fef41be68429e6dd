#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "api/timestamp.h"
#include "runtime/base/ids.h"
#include "runtime/base/key_span.h"
#include "txn/mvcc/changes.h"

namespace orrery {

/// Indexes older commits for the feeds that are behind on one store. Such a feed requests many short intervals, and a
/// scan for each would read its whole backlog again. So one scan fills a *window* with hints for as many of the next
/// commits as fit into memory. A window covers only times at which nothing can commit any more, so writes need not
/// update it. Nothing suspends.
class BacklogIndex {
 public:
  /// The keys and times of a question, in a region as one leader knows it.
  struct Question {
    RegionId region;
    Term term;
    uint64_t version = 0;  ///< The version of the region's range.
    txn::ChangeArea area;
  };
  /// A part of a window that has to be scanned.
  struct Gap {
    RegionId region;
    uint64_t window = 0;
    txn::ChangeArea area;
  };

  /// The limit on the memory of all windows. The largest one gives up its latest commits first.
  void set_bytes_max(size_t bytes) { bytes_max_ = bytes; }
  size_t bytes() const { return bytes_; }

  /// Returns what must be scanned next before Find can answer; nullopt if nothing. If no window holds the beginning of
  /// the question, it opens one that reaches up to `latest`.
  std::optional<Gap> NextGap(const Question& question, Timestamp latest);
  /// Adds the `hints` of a gap, whose area the scan may have narrowed. Requires: the hints name all commits that the
  /// area will ever have.
  void Fill(const Gap& scanned, std::vector<txn::ChangeHint> hints);
  /// Returns the hints of the question's area, and narrows it, as txn::FindHints does. Returns nullopt if no window
  /// covers its beginning.
  std::optional<std::vector<txn::ChangeHint>> Find(Question& question);
  /// Frees the windows that were not used since the previous call. Returns true if any is left.
  bool DropUnused();

 private:
  /// The hints for the commits of one area.
  struct Window {
    uint64_t id = 0;
    /// Its `to` falls to `from` if a lock or the commits of one timestamp leave nothing to index.
    Question indexed;
    Bytes scanned_end;  ///< The hints are complete for the keys before this one.
    std::set<txn::ChangeHint> hints = {};
    size_t bytes = 0;
    bool was_used = true;
  };

  Window* WindowOf(const Question& question);
  Window* Open(const Question& question, Timestamp latest);
  void DropAfter(Window& window, Timestamp to);
  void Shrink();

  std::multimap<RegionId, Window> windows_;
  uint64_t opened_ = 0;  ///< The number of windows so far, which is the id of the latest.
  size_t bytes_ = 0;
  size_t bytes_max_ = 0;
};

}  // namespace orrery
