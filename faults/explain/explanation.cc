#include "faults/explain/explanation.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <ranges>
#include <sstream>

#include "faults/explain/excerpt.h"
#include "faults/explain/witness.h"
#include "faults/shrink/story_names.h"
#include "sim/faults.h"

namespace orrery::faults {
namespace {

constexpr size_t kUsualLines = 40;
constexpr size_t kStallLines = 12;
constexpr size_t kListElementsMax = 3;
constexpr size_t kLineBytesMax = 600;
constexpr size_t kWitnessLinesShownMax = 24;
constexpr size_t kOtherAnomaliesMax = 4;
constexpr size_t kUnknownOutcomesMax = 10;
constexpr size_t kSyncedLossesMax = 8;
constexpr size_t kRepeatedWarningsMax = 4;
constexpr int64_t kRepeatedWarningsNanos = 30'000'000'000;
constexpr size_t kFailedCallsMax = 4;
constexpr int64_t kFailedCallsNanos = 5'000'000'000;
constexpr size_t kLongKeyBytes = 100;
constexpr size_t kSimilarKeysMax = 8;

std::string Cut(std::string text) {
  if (text.size() > kLineBytesMax) text.replace(kLineBytesMax * 2 / 3, text.size() - kLineBytesMax, " ... ");
  return text;
}

/// Takes one element of a list, or the list's end, off `text`.
std::string_view TakeElement(std::string_view& text) {
  size_t end = 0;
  bool quoted = false;
  for (int depth = 0; end < text.size() && (quoted || depth > 0 || (text[end] != ' ' && text[end] != ']')); ++end) {
    quoted ^= text[end] == '"';
    if (!quoted)
      depth += static_cast<int>(text[end] == '{' || text[end] == '[') -
               static_cast<int>(text[end] == '}' || text[end] == ']');
  }
  const std::string_view element = text.substr(0, end);
  text.remove_prefix(end + static_cast<size_t>(end < text.size() && text[end] == ' '));
  return element;
}

bool NamesKey(std::string_view element, const std::set<std::string>& keys) {
  const size_t open = element.find('"');
  if (open == std::string_view::npos) return false;
  return keys.contains(ListedKey(element.substr(open + 1, element.find('"', open + 1) - open - 1)));
}

std::string ShortList(const std::vector<std::string_view>& elements, const std::set<std::string>& keys) {
  if (elements.size() <= kListElementsMax) return fmt::format("{}", fmt::join(elements, " "));
  std::vector<std::string_view> shown;
  for (const std::string_view element : elements) {
    if (shown.size() < kListElementsMax && NamesKey(element, keys)) shown.push_back(element);
  }
  if (shown.empty()) shown.push_back(elements.front());
  return fmt::format("{} and {} more", fmt::join(shown, " "), elements.size() - shown.size());
}

class Explainer {
 public:
  Explainer(const Timeline& timeline, const ExplainOptions& options)
      : timeline_(timeline), options_(options), subject_(options.asked.empty() ? timeline.subject : options.asked) {}

  std::string Text() {
    text_ = fmt::format("{}: {}\n", timeline_.title, timeline_.outcome);
    if (timeline_.violation) AddViolation();
    text_ += timeline_.waits;
    if (timeline_.is_stall && timeline_.violation && options_.asked.empty()) AddRepeatedWarnings();
    if (timeline_.violation && options_.asked.empty()) {
      AddSyncedLosses();
      AddWipedDisks();
    }
    AddAnomalies();
    if (!timeline_.settings.empty()) text_ += fmt::format("\n{}\n", fmt::join(timeline_.settings, "\n"));
    if (timeline_.violation || !options_.asked.empty()) {
      AddExcerpt();
    } else {
      text_ += "Every invariant held. Ask for the history of a --key, --txn or --region.\n";
      AddUnknownOutcomes();
    }
    return std::move(text_);
  }

 private:
  std::string Shown(const std::string& text) const {
    return options_.full ? text : Cut(WithShortLists(WithReadableBorders(text), subject_.keys));
  }

  void AddEvent(size_t index, std::string_view mark = "") {
    const TimelineEvent& event = timeline_.events[index];
    text_ +=
        fmt::format("{:2}{:>4}.{:06} {:>8} {:<15} {:<9} {}\n", mark, event.time_nanos / 1'000'000'000,
                    event.time_nanos % 1'000'000'000 / 1000, event.event, event.lane, event.kind, Shown(event.text));
  }

  void AddViolation() {
    if (options_.asked.empty()) {
      std::istringstream words(timeline_.words);
      size_t count = 0;
      for (std::string line; std::getline(words, line) && (options_.full || count < kWitnessLinesShownMax); ++count) {
        text_ += "  " + Shown(line) + "\n";
      }
    }
    text_ += ShowsAtEnd(timeline_) ? "\nThe failure shows only at the end of the run:\n"
                                   : "\nThe invariant was first false here:\n";
    AddEvent(*timeline_.violation);
  }

  /// A stalled operation may wait for a resource that other work, with another region or store, takes again and again.
  void AddRepeatedWarnings() {
    const int64_t from_nanos = timeline_.events[*timeline_.violation].time_nanos - kRepeatedWarningsNanos;
    std::map<std::string, size_t> counts;
    for (const TimelineEvent& event : timeline_.events) {
      const bool warns = event.kind == "log" && (event.text.starts_with("warn") || event.text.starts_with("error"));
      if (warns && event.time_nanos >= from_nanos) ++counts[event.lane + " " + event.text];
    }
    std::multimap<size_t, std::string, std::greater<>> by_count;
    for (const auto& [line, count] : counts) {
      if (count > 1) by_count.emplace(count, line);
    }
    if (!by_count.empty()) text_ += "\nWarnings that were repeated most often in the last 30 seconds:\n";
    for (size_t shown = 0; const auto& [count, line] : by_count) {
      if (++shown > kRepeatedWarningsMax) break;
      text_ += fmt::format("  {}x {}\n", count, Shown(line));
    }
  }

  bool IsOfOtherFile(const TimelineEvent& loss) const {
    const size_t begin = timeline_.words.find("engine/");
    if (begin == std::string::npos || loss.text.ends_with("ignores fsync")) return false;
    const std::string file = timeline_.words.substr(begin, timeline_.words.find_first_of(" :,\n", begin) - begin);
    return loss.text.find(file) == std::string::npos;
  }

  /// A disk that ignores fsync explains any failure. One that has lost a file's name may be harmless, so it counts only
  /// at a store that the witness names, and not if the witness is about another file.
  void AddSyncedLosses() {
    std::vector<size_t> of_subject;
    std::vector<size_t> of_liars;
    for (size_t i = 0; i < timeline_.violation.value_or(0); ++i) {
      const TimelineEvent& event = timeline_.events[i];
      if (event.kind != "lost") continue;
      if (subject_.lanes.contains(event.lane) && !IsOfOtherFile(event)) of_subject.push_back(i);
      if (event.text.ends_with("ignores fsync")) of_liars.push_back(i);
    }
    const std::vector<size_t>& losses = of_subject.empty() ? of_liars : of_subject;
    if (losses.empty()) return;
    const size_t first = options_.full ? 0 : losses.size() - std::min(losses.size(), kSyncedLossesMax);
    text_ +=
        fmt::format("\nBefore that, a power loss took data that had been synced{}:\n", first > 0 ? ", last this" : "");
    for (size_t i = first; i < losses.size(); ++i) AddEvent(losses[i]);
  }

  /// A store that has lost its disk may still lack something long afterwards, when the excerpt no longer shows the
  /// loss.
  void AddWipedDisks() {
    std::map<std::string, size_t> last_by_lane;
    for (size_t i = 0; i < timeline_.violation.value_or(0); ++i) {
      const TimelineEvent& event = timeline_.events[i];
      if (event.text == sim::kWipeText && subject_.lanes.contains(event.lane)) last_by_lane[event.lane] = i;
    }
    if (!last_by_lane.empty())
      text_ += "\nBefore that, a store that the witness names began again with an empty disk:\n";
    for (const auto& [lane, index] : last_by_lane) AddEvent(index);
  }

  void AddAnomalies() {
    if (timeline_.anomaly) {
      text_ += "\nThe first anomaly, where the stores contradicted the protocol:\n";
      AddEvent(*timeline_.anomaly);
    }
    std::vector<size_t> others;
    for (size_t i = 0; i < timeline_.events.size(); ++i) {
      if (timeline_.events[i].kind == "anomaly" && i != timeline_.anomaly) others.push_back(i);
    }
    if (others.empty()) return;
    text_ += fmt::format("\n{}nomalies: {}{}\n", timeline_.anomaly ? "Other a" : "A", others.size(),
                         others.size() > kOtherAnomaliesMax ? ", first these" : "");
    for (size_t i = 0; i < std::min(others.size(), kOtherAnomaliesMax); ++i) AddEvent(others[i]);
  }

  /// Where a program under `serve` most often goes wrong.
  void AddUnknownOutcomes() {
    std::vector<size_t> unknown;
    for (size_t i = 0; i < timeline_.events.size(); ++i) {
      const TimelineEvent& event = timeline_.events[i];
      if (event.kind != "reply" || !event.lane.starts_with("program/")) continue;
      if (event.text.ends_with(" -> no reply, outcome unknown") ||
          event.text.find(" -> error UNKNOWN ") != std::string::npos)
        unknown.push_back(i);
    }
    if (unknown.empty()) return;
    const size_t lines = options_.lines.value_or(kUnknownOutcomesMax);
    const size_t first = lines == 0 ? 0 : unknown.size() - std::min(unknown.size(), lines);
    text_ += fmt::format("\nRedis commands of the program that may or may not have taken effect: {}{}\n",
                         unknown.size(), first > 0 ? ", last these" : "");
    for (size_t i = first; i < unknown.size(); ++i) {
      AddEvent(unknown[i]);
    }
  }

  size_t Pivot() const {
    if (options_.until_event) {
      const auto behind =
          std::partition_point(timeline_.events.begin(), timeline_.events.end(),
                               [&](const TimelineEvent& event) { return event.event <= *options_.until_event; });
      return static_cast<size_t>(std::max<ptrdiff_t>(behind - timeline_.events.begin(), 1) - 1);
    }
    if (!options_.asked.empty()) return timeline_.events.size() - 1;
    if (timeline_.anomaly) return *timeline_.anomaly;
    // An operation may go on with other transactions long after those of the witness, and a check may notice late.
    const TimelineEvent& violation = timeline_.events[*timeline_.violation];
    const bool has_others =
        violation.txns.size() > subject_.txns.size() || (!violation.txns.empty() && !subject_.HasTxnOf(violation));
    for (size_t i = *timeline_.violation; has_others && i-- > 0;) {
      if (IsRowChange(timeline_.events[i]) && subject_.HasTxnOf(timeline_.events[i])) return i;
    }
    return *timeline_.violation;
  }

  std::string SubjectText() const {
    std::vector<std::string> names;
    for (const std::string& key : subject_.keys) names.push_back("key \"" + key + "\"");
    for (const uint64_t txn : subject_.txns) names.push_back(fmt::format("start_ts {}", txn));
    for (const uint64_t region : subject_.regions) names.push_back(fmt::format("region {}", region));
    names.insert(names.end(), subject_.lanes.begin(), subject_.lanes.end());
    return names.empty() ? "the cluster" : fmt::format("{}", fmt::join(names, ", "));
  }

  void AddExcerpt() {
    const size_t pivot = Pivot();
    const size_t usual = timeline_.is_stall ? kStallLines : kUsualLines;
    std::vector<size_t> chosen =
        ChooseExcerpt(timeline_.events, subject_, pivot, options_.lines.value_or(options_.asked.empty() ? usual : 0));
    const auto place = std::lower_bound(chosen.begin(), chosen.end(), pivot);
    if (options_.asked.empty() && (place == chosen.end() || *place != pivot)) chosen.insert(place, pivot);
    if (options_.until_event) std::erase_if(chosen, [pivot](size_t i) { return i > pivot; });
    text_ += fmt::format("\nHistory of {}:\n{:>13} {:>8} {:<15} {:<9} what\n", SubjectText(), "seconds", "event", "who",
                         "kind");
    for (const size_t i : chosen) AddEvent(i, i == timeline_.anomaly || i == timeline_.violation ? ">>" : "");
    AddOwners(chosen);
    if (!options_.asked.empty()) return;
    if (!timeline_.is_stall) AddFailedCalls(chosen, pivot);
    text_ += fmt::format(
        "\nMore: {0} [--key KEY | --txn START_TS | --region ID] [--lines N] [--full]\n"
        "Debug: {0} --break-at {1}\n",
        options_.command, timeline_.events[pivot].event);
  }

  /// A wrong answer often follows from a call between stores that failed, and that names none of the witness's keys.
  /// Shows the last of each store, method and error.
  void AddFailedCalls(const std::vector<size_t>& chosen, size_t pivot) {
    std::set<uint64_t> stores;
    for (const size_t i : chosen) stores.merge(StoresIn(timeline_.events[i].lane + " " + timeline_.events[i].text));
    const int64_t from_nanos = timeline_.events[pivot].time_nanos - kFailedCallsNanos;
    std::set<std::string> kinds;
    std::vector<size_t> calls;
    for (size_t i = pivot; i-- > 0 && timeline_.events[i].time_nanos >= from_nanos && calls.size() < kFailedCallsMax;) {
      const TimelineEvent& event = timeline_.events[i];
      if (event.kind != "no_reply" || !event.lane.starts_with("node")) continue;
      if (!std::ranges::includes(stores, StoresIn(event.lane)) || std::ranges::binary_search(chosen, i)) continue;
      const std::string method = event.text.substr(0, event.text.find(" store "));
      if (kinds.insert(event.lane + method + event.text.substr(event.text.rfind(" -> "))).second) calls.push_back(i);
    }
    if (!calls.empty()) text_ += "\nThe last calls that these stores made in vain, which may be unrelated:\n";
    for (const size_t i : calls | std::views::reverse) AddEvent(i);
  }

  /// Says whose the transactions are that changed something in the excerpt.
  void AddOwners(const std::vector<size_t>& chosen) {
    Subject shown{.txns = subject_.txns};
    for (const size_t i : chosen) {
      const TimelineEvent& event = timeline_.events[i];
      if (event.kind == "lock" || event.kind == "commit") shown.txns.insert(event.txns.begin(), event.txns.end());
    }
    std::map<uint64_t, std::string> owners;
    for (const TimelineEvent& event : timeline_.events) {
      if (event.kind != "client") continue;
      for (const uint64_t txn : event.txns) {
        if (shown.txns.contains(txn))
          owners.emplace(txn, event.lane + " " + event.text.substr(0, event.text.find(',')));
      }
    }
    if (!owners.empty()) text_ += "\nTransactions:\n";
    for (const auto& [txn, owner] : owners) text_ += fmt::format("  start_ts {}: {}\n", txn, owner);
  }

  const Timeline& timeline_;
  const ExplainOptions& options_;
  const Subject& subject_;
  std::string text_;
};

/// Traces cut long keys, and a Redis key at another place in a command than in a row.
void MatchLongKeys(const Timeline& timeline, std::set<std::string>& keys) {
  for (const std::string& key : std::set(keys)) {
    if (key.size() < kLongKeyBytes) continue;
    std::set<std::string> matches;
    for (const TimelineEvent& event : timeline.events) {
      for (const std::string& known : event.keys) {
        const size_t cut = known.rfind("...(");
        if (cut >= kLongKeyBytes && cut != std::string::npos && key.starts_with(known.substr(0, cut)))
          matches.insert(known);
        if (known == key) matches.insert(known);
      }
    }
    if (!matches.empty()) keys.erase(key);
    keys.merge(matches);
  }
}

Status CheckAsked(const Timeline& timeline, const Subject& asked) {
  Subject known;
  for (const TimelineEvent& event : timeline.events) {
    known.keys.insert(event.keys.begin(), event.keys.end());
    known.txns.insert(event.txns.begin(), event.txns.end());
    known.regions.insert(event.regions.begin(), event.regions.end());
  }
  for (const std::string& key : asked.keys) {
    if (known.keys.contains(key)) continue;
    auto near = known.keys.lower_bound(key);
    for (size_t i = 0; i < kSimilarKeysMax / 2 && near != known.keys.begin(); ++i) --near;
    std::string similar;
    for (size_t i = 0; i < kSimilarKeysMax && near != known.keys.end(); ++i) similar += " \"" + *near++ + "\"";
    return {StatusCode::kNotFound, fmt::format("no event of the run names key \"{}\"{}{}", key,
                                               similar.empty() ? "" : "; nearby are", similar)};
  }
  for (const uint64_t txn : asked.txns) {
    if (!known.txns.contains(txn))
      return {StatusCode::kNotFound, fmt::format("no transaction of the run has start_ts {}", txn)};
  }
  for (const uint64_t region : asked.regions) {
    if (known.regions.contains(region)) continue;
    return {StatusCode::kNotFound,
            Cut(fmt::format("the run has no region {}; it has {}", region, fmt::join(known.regions, ", ")))};
  }
  return Status::Ok();
}

}  // namespace

std::string WithShortLists(std::string_view text, const std::set<std::string>& keys) {
  std::string shortened;
  for (size_t open = text.find("=["); open != std::string_view::npos; open = text.find("=[")) {
    shortened += text.substr(0, open + 2);
    text.remove_prefix(open + 2);
    if (std::count(shortened.begin(), shortened.end(), '"') % 2 != 0) continue;  // Part of a key.
    std::vector<std::string_view> elements;
    while (!text.empty() && text.front() != ']') elements.push_back(TakeElement(text));
    shortened += ShortList(elements, keys);
  }
  return shortened += text;
}

Result<std::string> Explain(Timeline timeline, ExplainOptions options) {
  MatchLongKeys(timeline, options.asked.keys);
  if (!options.full) FoldRepeats(timeline.events);
  ORRERY_RETURN_IF_ERROR(CheckAsked(timeline, options.asked));
  return Explainer(timeline, options).Text();
}

}  // namespace orrery::faults
