#include "faults/explain/excerpt.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>

namespace orrery::faults {
namespace {

/// Of the keys of a large transaction that are not the subject's, so many stand for all.
constexpr size_t kOtherKeysMax = 3;

bool IsRowChange(const std::string& kind) {
  return kind == "lock" || kind == "unlock" || kind == "commit" || kind == "rollback" || kind == "collect" ||
         kind == "write";
}

bool IsRegionChange(const std::string& kind) {
  return kind == "leader" || kind == "split" || kind == "merge" || kind == "region" || kind == "snapshot" ||
         kind == "fence";
}

class ExcerptChooser {
 public:
  ExcerptChooser(const std::vector<TimelineEvent>& events, const Subject& subject, size_t pivot, size_t count)
      : events_(events), subject_(subject), pivot_(pivot), count_(count == 0 ? SIZE_MAX : count), begin_(pivot) {
    for (const TimelineEvent& event : events) {
      if (event.kind == "reply" && event.text.starts_with("call ")) answered_.insert(CallOf(event));
    }
  }

  std::vector<size_t> Choose() {
    chosen_.insert(pivot_);
    ChooseKeys();
    ChooseTransactions();
    const Subject context{.regions = RegionsInvolved()};
    const bool of_region = !subject_.regions.empty();
    if (of_region) ChooseRegions(context);
    if (subject_.keys.empty() && subject_.txns.empty() && !of_region) ChooseLanes();
    begin_ = *chosen_.begin();
    end_ = *chosen_.rbegin();
    if (count_ == SIZE_MAX && subject_.txns.empty()) begin_ = 0;
    TakeBefore(count_ / 2,
               [&](const TimelineEvent& event) { return IsRegionChange(event.kind) && context.HasRegionOf(event); });
    TakeBefore(count_ / 2, [&](const TimelineEvent& event) { return IsFault(event); });
    if (std::any_of(chosen_.begin(), chosen_.end(), [&](size_t i) { return events_[i].kind == "collect"; })) {
      TakeBefore(count_ / 10,
                 [&](const TimelineEvent& event) { return event.kind == "safe_point" && context.HasRegionOf(event); });
    }
    return {chosen_.begin(), chosen_.end()};
  }

 private:
  using Filter = std::function<bool(const TimelineEvent&)>;

  static uint64_t CallOf(const TimelineEvent& event) {
    const std::vector<uint64_t> calls = NumbersAfter(event.text, "call ");
    return calls.empty() ? 0 : calls.front();
  }

  /// A reply repeats its request.
  bool IsRedundant(const TimelineEvent& event) const {
    return event.kind == "begin" || (event.kind == "request" && answered_.contains(CallOf(event)));
  }

  bool IsFault(const TimelineEvent& event) const {
    if (event.lane == "nemesis" || (event.kind == "note" && event.lane.starts_with("program/"))) return true;
    if (event.kind == "boot") return !event.actor.ends_with("/boot1");
    return event.kind == "crash" || event.kind == "exit";
  }

  /// The last `count` matches in [begin_, end_].
  void TakeBefore(size_t count, const Filter& matches) {
    for (size_t i = end_ + 1; i-- > begin_ && count > 0;) {
      if (!matches(events_[i])) continue;
      chosen_.insert(i);
      --count;
    }
  }

  /// The last `before` matches up to the pivot, and the first `after` behind it.
  void TakeAround(size_t before, size_t after, const Filter& matches) {
    const Filter wanted = [&](const TimelineEvent& event) { return matches(event) && !IsRedundant(event); };
    begin_ = 0;
    end_ = pivot_;
    TakeBefore(before, wanted);
    for (size_t i = pivot_ + 1; i < events_.size() && after > 0; ++i) {
      if (!wanted(events_[i])) continue;
      chosen_.insert(i);
      --after;
    }
  }

  /// Changes have a share of their own, so that many reads or retries do not crowd them out.
  void ChooseKeys() {
    TakeAround(count_ / 3, count_ / 20, [&](const TimelineEvent& event) {
      return subject_.HasKeyOf(event) && (IsRowChange(event.kind) || event.kind == "anomaly");
    });
    TakeAround(count_ / 2, count_ / 20, [&](const TimelineEvent& event) { return subject_.HasKeyOf(event); });
  }

  void ChooseTransactions() {
    std::set<const TimelineEvent*> wanted;
    std::map<std::pair<uint64_t, std::string>, size_t> others;
    for (const TimelineEvent& event : events_) {
      if (!subject_.HasTxnOf(event)) continue;
      const bool of_other_key = count_ != SIZE_MAX && IsRowChange(event.kind) && !subject_.HasKeyOf(event) &&
                                event.text.find("is primary") == std::string::npos;
      if (!of_other_key || ++others[{event.txns.front(), event.kind}] <= kOtherKeysMax) wanted.insert(&event);
    }
    // A record is collected long after its transaction, which would stretch the excerpt for nothing.
    const auto is_step = [&](const TimelineEvent& event) {
      return wanted.contains(&event) && (event.kind != "collect" || count_ == SIZE_MAX || &event <= &events_[pivot_]);
    };
    TakeAround(count_ / 3, count_ / 8,
               [&](const TimelineEvent& event) { return is_step(event) && IsRowChange(event.kind); });
    TakeAround(count_, count_ / 5, is_step);
  }

  void ChooseRegions(const Subject& with_relatives) {
    TakeAround(count_, 0, [&](const TimelineEvent& event) {
      return with_relatives.HasRegionOf(event) &&
             (IsRegionChange(event.kind) || event.kind == "replica" || event.kind == "log" || event.kind == "fault");
    });
    TakeAround(count_ / 2, 0, [&](const TimelineEvent& event) { return event.kind == "raft"; });
    TakeAround(count_ / 4, 0,
               [&](const TimelineEvent& event) { return subject_.HasRegionOf(event) && event.kind != "raft"; });
    TakeAround(count_ / 8, 0,
               [&](const TimelineEvent& event) { return subject_.lanes.contains(event.lane) && event.kind == "log"; });
  }

  void ChooseLanes() {
    const auto of_lane = [&](const TimelineEvent& event) {
      return subject_.lanes.empty() || subject_.lanes.contains(event.lane);
    };
    TakeAround(count_ / 2, 0, of_lane);
    TakeAround(count_ / 2, 0, [&](const TimelineEvent& event) {
      return of_lane(event) && (IsRegionChange(event.kind) || event.kind == "log" || event.kind == "replica");
    });
  }

  /// The subject's regions with those they were split from or merged with, and the regions of what is chosen.
  std::set<uint64_t> RegionsInvolved() const {
    Subject involved{.regions = subject_.regions};
    for (const TimelineEvent& event : events_) {
      if ((event.kind == "split" || event.kind == "merge") && subject_.HasRegionOf(event)) {
        // Of a split, only the parent matters to the child.
        const std::vector<uint64_t> named = NumbersAfter(event.text, "region ");
        involved.regions.insert(named.begin(), event.kind == "split" ? named.begin() + 1 : named.end());
      }
    }
    for (const size_t i : chosen_) {
      if (subject_.regions.empty()) involved.regions.insert(events_[i].regions.begin(), events_[i].regions.end());
    }
    return involved.regions;
  }

  const std::vector<TimelineEvent>& events_;
  const Subject& subject_;
  const size_t pivot_;
  const size_t count_;
  size_t begin_;
  size_t end_ = 0;
  std::set<uint64_t> answered_;
  std::set<size_t> chosen_;
};

}  // namespace

std::vector<size_t> ChooseExcerpt(const std::vector<TimelineEvent>& events, const Subject& subject, size_t pivot,
                                  size_t count) {
  return events.empty() ? std::vector<size_t>() : ExcerptChooser(events, subject, pivot, count).Choose();
}

}  // namespace orrery::faults
