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
constexpr size_t kRepeatsShownMax = 3;
constexpr std::string_view kRepeatKind = "repeat";
/// A reply follows the changes of its request within so many events.
constexpr size_t kReplyDistanceMax = 40;
/// For how long after the pivot its consequences are followed.
constexpr int64_t kAftermathNanos = 2'000'000'000;

bool IsRegionChange(const std::string& kind) {
  return kind == "leader" || kind == "split" || kind == "merge" || kind == "region" || kind == "snapshot" ||
         kind == "fence";
}

/// The text of a call or a Raft message without the numbers in which its repetitions differ.
std::string WithoutAttempt(std::string text) {
  for (const std::string_view field : {"call ", "current_ts=", "caller_start_ts=", "lock_ttl=", "round "}) {
    for (size_t at = text.find(field); at != std::string::npos; at = text.find(field, at + 1)) {
      const size_t digits = at + field.size();
      text.erase(digits, text.find_first_not_of("0123456789", digits) - digits);
    }
  }
  return text;
}

class ExcerptChooser {
 public:
  ExcerptChooser(const std::vector<TimelineEvent>& events, const Subject& subject, size_t pivot, size_t count)
      : events_(events), subject_(subject), pivot_(pivot), count_(count == 0 ? SIZE_MAX : count) {
    for (const TimelineEvent& event : events) {
      if ((event.kind == "reply" || event.kind == kRepeatKind) && event.text.starts_with("call "))
        answered_.insert(CallOf(event));
    }
  }

  std::vector<size_t> Choose() {
    ChooseKeys();
    ChooseTransactions();
    if (!subject_.regions.empty()) {
      ChooseRegions();
    } else if (subject_.keys.empty() && subject_.txns.empty()) {
      ChooseLanes();
    }
    ChooseDisks();
    ChooseOwnFaults();
    ChooseNotes();
    ChooseCauses();
    if (!chosen_.empty()) ChooseContext();
    return {chosen_.begin(), chosen_.end()};
  }

 private:
  using Filter = std::function<bool(const TimelineEvent&)>;

  size_t IndexOf(const TimelineEvent& event) const { return static_cast<size_t>(&event - events_.data()); }

  static uint64_t CallOf(const TimelineEvent& event) {
    const std::vector<uint64_t> calls = NumbersAfter(event.text, "call ");
    return calls.empty() ? 0 : calls.front();
  }

  /// A reply repeats its request, and the verdict the witness.
  bool IsRedundant(const TimelineEvent& event) const {
    return event.kind == "begin" || event.kind == "verdict" || event.kind == kRepeatKind ||
           (event.kind == "request" && answered_.contains(CallOf(event)));
  }

  bool IsFault(const TimelineEvent& event) const {
    if (event.lane == "nemesis" || (event.kind == "note" && event.lane.starts_with("program/"))) return true;
    if (event.kind == "boot") return !event.actor.ends_with("/boot1");
    return event.kind == "crash" || event.kind == "exit" || event.kind == "disk_error";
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
      if (events_[i].time_nanos - events_[pivot_].time_nanos > kAftermathNanos) break;
      if (!wanted(events_[i])) continue;
      chosen_.insert(i);
      --after;
    }
  }

  /// Changes have a share of their own, so that many reads or retries do not crowd them out.
  void ChooseKeys() {
    TakeAround(count_ / 3, count_ / 20, [&](const TimelineEvent& event) {
      return subject_.HasKeyOf(event) && ((IsRowChange(event) && event.kind != "collect") || event.kind == "anomaly");
    });
    // One round of garbage collection may remove dozens of versions.
    TakeAround(count_ / 8, count_ / 20,
               [&](const TimelineEvent& event) { return subject_.HasKeyOf(event) && event.kind == "collect"; });
    TakeAround(count_ / 2, count_ / 20,
               [&](const TimelineEvent& event) { return subject_.HasKeyOf(event) && event.kind != "collect"; });
    // What a client was told about a write may be the very thing that is wrong.
    TakeAround(count_ / 8, 0, [&](const TimelineEvent& event) {
      const bool is_unconfirmed = event.text.ends_with("without effect") || event.text.ends_with("outcome unknown");
      return event.kind == "client" && is_unconfirmed && !event.text.starts_with("get ") && subject_.HasKeyOf(event);
    });
  }

  void ChooseTransactions() {
    std::set<size_t> wanted;
    std::map<std::pair<uint64_t, std::string>, size_t> others;
    for (const TimelineEvent& event : events_) {
      if (!subject_.HasTxnOf(event)) continue;
      const bool of_other_key = count_ != SIZE_MAX && IsRowChange(event) && !subject_.HasKeyOf(event) &&
                                event.text.find("is primary") == std::string::npos;
      if (!of_other_key || ++others[{event.txns.front(), event.kind}] <= kOtherKeysMax) wanted.insert(IndexOf(event));
    }
    const auto is_step = [&](const TimelineEvent& event) { return wanted.contains(IndexOf(event)); };
    TakeAround(count_ / 3, count_ / 8,
               [&](const TimelineEvent& event) { return is_step(event) && IsRowChange(event); });
    TakeAround(count_, count_ / 5, is_step);
  }

  void ChooseRegions() {
    const Subject with_relatives{.regions = RegionsWithRelatives()};
    // Changes have a share of their own, so that many lines of logs do not crowd them out.
    TakeAround(count_ / 4, 0,
               [&](const TimelineEvent& event) { return subject_.HasRegionOf(event) && IsRegionChange(event.kind); });
    // What becomes of a relative after the last split or merge would crowd out the region's own history.
    const auto last_tie = std::find_if(events_.rbegin(), events_.rend(), [&](const TimelineEvent& event) {
      return (event.kind == "split" || event.kind == "merge") && subject_.HasRegionOf(event);
    });
    const auto related_until = static_cast<size_t>(events_.rend() - last_tie);
    TakeAround(count_, 0, [&](const TimelineEvent& event) {
      return (IndexOf(event) < related_until ? with_relatives : subject_).HasRegionOf(event) &&
             (IsRegionChange(event.kind) || event.kind == "replica" || event.kind == "log" || event.kind == "fault");
    });
    TakeAround(count_ / 3, 0, [&](const TimelineEvent& event) { return event.kind == "raft"; });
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
    // A Redis command is in the lane of its client, and names the store by its address.
    TakeAround(count_ / 2, 0, [&](const TimelineEvent& event) {
      const auto is_named = [&](const std::string& lane) { return event.text.find(lane + ":") != std::string::npos; };
      return event.kind == "redis" && std::ranges::any_of(subject_.lanes, is_named);
    });
    TakeAround(count_ / 2, 0, [&](const TimelineEvent& event) {
      return of_lane(event) && (IsRegionChange(event.kind) || event.kind == "log" || event.kind == "replica");
    });
  }

  /// What the disks of the subject's stores did last, and what they failed to keep.
  void ChooseDisks() {
    const auto take = [this](size_t count, std::string_view kind) {
      TakeAround(count, 0,
                 [&](const TimelineEvent& event) { return event.kind == kind && subject_.lanes.contains(event.lane); });
    };
    take(count_ / 3, "disk");
    for (const std::string_view kind : {"disk_error", "lost", "dropped"}) take(count_ / 8, kind);
  }

  /// The last restart of each of the subject's stores, which the later faults of other stores would crowd out, and the
  /// last faults that the world itself did to it, such as a pause within a turn.
  void ChooseOwnFaults() {
    for (const std::string& lane : subject_.lanes) {
      TakeAround(2, 0, [&](const TimelineEvent& event) {
        return event.lane == lane && IsFault(event) && event.kind != "disk_error";
      });
      TakeAround(2, 0, [&](const TimelineEvent& event) { return event.lane == lane && event.kind == "fault"; });
    }
  }

  /// What a module has said during its chosen steps, and just before it reported a violation.
  void ChooseNotes() {
    for (const size_t i : std::set(chosen_)) {
      if (events_[i].kind != "client" || !events_[i].text.starts_with("step ")) continue;
      for (size_t before = i; before-- > 0;) {
        if (events_[before].lane != events_[i].lane) continue;
        if (events_[before].kind == "begin") break;
        if (events_[before].kind == "note") chosen_.insert(before);
      }
    }
    TakeAround(count_ / 4, 0, [&](const TimelineEvent& event) {
      return event.kind == "note" && event.event == events_[pivot_].event;
    });
  }

  /// Another transaction's request may have removed a lock: the next reply of that store about the key.
  void ChooseCauses() {
    for (const size_t i : std::set(chosen_)) {
      const TimelineEvent& removal = events_[i];
      if (removal.kind != "unlock" && removal.kind != "rollback") continue;
      const Subject key{.keys = {removal.keys.begin(), removal.keys.end()}};
      for (size_t next = i + 1; next < std::min(events_.size(), i + kReplyDistanceMax); ++next) {
        const TimelineEvent& event = events_[next];
        if (event.kind != "reply" || event.lane != removal.lane || !key.HasKeyOf(event)) continue;
        chosen_.insert(next);
        break;
      }
    }
  }

  /// What happened to the region of an event since the event before it, and the faults of all that time.
  void ChooseContext() {
    const std::vector<size_t> own(chosen_.begin(), chosen_.end());
    // A record is collected long after its transaction, and what happened between says nothing about that.
    const auto last = std::find_if(own.rbegin(), own.rend(),
                                   [&](size_t i) { return !subject_.keys.empty() || events_[i].kind != "collect"; });
    begin_ = own.front();
    end_ = last == own.rend() ? own.front() : *last;
    TakeBefore(count_ / 2, [&](const TimelineEvent& event) { return IsFault(event); });
    TakeBefore(count_ / 2, [&](const TimelineEvent& event) {
      const auto next = std::lower_bound(own.begin(), own.end(), IndexOf(event));
      return subject_.regions.empty() && IsRegionChange(event.kind) &&
             (ShareRegion(event, std::make_reverse_iterator(next), own.rend()) || ShareRegion(event, next, own.end()));
    });
    for (const size_t i : own) {
      if (events_[i].kind != "collect") continue;
      begin_ = 0;
      end_ = i;
      TakeBefore(1, [&](const TimelineEvent& event) {
        return event.kind == "safe_point" && event.regions == events_[i].regions;
      });
    }
  }

  /// Whether `event` names a region of the first event in [from, to) that names any.
  template <class Iterator>
  bool ShareRegion(const TimelineEvent& event, Iterator from, Iterator to) const {
    from = std::find_if(from, to, [&](size_t i) { return !events_[i].regions.empty(); });
    if (from == to) return false;
    const std::vector<uint64_t>& regions = events_[*from].regions;
    return Subject{.regions = {regions.begin(), regions.end()}}.HasRegionOf(event);
  }

  /// The subject's regions with those they were split from or merged with.
  std::set<uint64_t> RegionsWithRelatives() const {
    Subject involved{.regions = subject_.regions};
    for (const TimelineEvent& event : events_) {
      if ((event.kind == "split" || event.kind == "merge") && subject_.HasRegionOf(event)) {
        // Of a split, only the parent matters to the child.
        const std::vector<uint64_t> named = NumbersAfter(event.text, "region ");
        involved.regions.insert(named.begin(), event.kind == "split" ? named.begin() + 1 : named.end());
      }
    }
    return involved.regions;
  }

  const std::vector<TimelineEvent>& events_;
  const Subject& subject_;
  const size_t pivot_;
  const size_t count_;
  size_t begin_ = 0;
  size_t end_ = 0;
  std::set<uint64_t> answered_;
  std::set<size_t> chosen_;
};

}  // namespace

void FoldRepeats(std::vector<TimelineEvent>& events) {
  std::map<std::string, std::vector<size_t>> calls;
  for (size_t i = 0; i < events.size(); ++i) {
    const TimelineEvent& event = events[i];
    const bool is_call = (event.kind == "reply" && event.text.starts_with("call ")) || event.kind == "no_reply";
    if (is_call || event.kind == "raft") calls[event.lane + WithoutAttempt(event.text)].push_back(i);
  }
  for (const auto& [text, same] : calls) {
    if (same.size() <= kRepeatsShownMax) continue;
    for (size_t i = kRepeatsShownMax - 1; i + 1 < same.size(); ++i) events[same[i]].kind = kRepeatKind;
    events[same.back()].text += " [the last of " + std::to_string(same.size()) + " like it]";
  }
}

std::vector<size_t> ChooseExcerpt(const std::vector<TimelineEvent>& events, const Subject& subject, size_t pivot,
                                  size_t count) {
  return events.empty() ? std::vector<size_t>() : ExcerptChooser(events, subject, pivot, count).Choose();
}

}  // namespace orrery::faults
