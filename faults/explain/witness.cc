#include "faults/explain/witness.h"

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <ranges>
#include <sstream>

#include "faults/shrink/answers.h"
#include "runtime/base/status.h"

namespace orrery::faults {
namespace {

constexpr size_t kSubjectKeysMax = 4;
constexpr size_t kSubjectTxnsMax = 6;
constexpr size_t kFillingFilesMax = 4;

bool IsNamedOperation(const std::string& words, const TimelineEvent& event) {
  if (event.kind != "client") return false;
  const std::vector<uint64_t> named = NumbersAfter(words, event.lane + " #");
  return std::find(named.begin(), named.end(), OrdinalOf(event)) != named.end();
}

template <class Predicate>
std::optional<size_t> FindLast(const std::vector<TimelineEvent>& events, Predicate matches) {
  const auto found = std::find_if(events.rbegin(), events.rend(), matches);
  return found == events.rend() ? std::nullopt : std::optional<size_t>(events.rend() - found - 1);
}

std::optional<size_t> DatedViolation(const Timeline& timeline) {
  if (const auto fired =
          FindLast(timeline.events, [](const TimelineEvent& event) { return event.kind == "violation"; }))
    return fired;
  if (const std::string store = timeline.words.substr(0, timeline.words.find(" exited by itself at "));
      store != timeline.words) {
    return FindLast(timeline.events,
                    [&](const TimelineEvent& event) { return event.kind == "exit" && event.lane == store; });
  }
  if (timeline.words.find("/final") != std::string::npos) return std::nullopt;
  // An unknown outcome is only a client that gave up: it adds nothing to the evidence.
  return FindLast(timeline.events, [&](const TimelineEvent& event) {
    return IsNamedOperation(timeline.words, event) && !event.text.ends_with("outcome unknown");
  });
}

/// What the witness names, the likeliest suspects first.
struct Named {
  std::vector<std::string> keys;
  std::vector<uint64_t> txns;
};

bool IsErrorCode(std::string_view word) {
  if (!word.ends_with(':')) return false;
  word.remove_suffix(1);
  if (word.starts_with('(')) word.remove_prefix(1);
  for (int code = 1; code <= static_cast<int>(StatusCode::kUnknownOutcome); ++code) {
    if (word == StatusCodeName(static_cast<StatusCode>(code))) return true;
  }
  return false;
}

/// The keys and start timestamps among the words of one line.
Named NamedInLine(const std::string& line, const Subject& known) {
  Named named;
  std::istringstream words(line);
  bool in_error = false;
  for (std::string word, before; words >> word; before = word) {
    // The message after a code such as "TIMEOUT:" is prose, in which only quoted words are keys.
    const bool may_be_key = !in_error || word.starts_with('"');
    in_error |= IsErrorCode(word);
    constexpr std::string_view kPunctuation = ".,;:()[]\"'";
    word.erase(0, word.find_first_not_of(kPunctuation));
    word.erase(word.find_last_not_of(kPunctuation) + 1);
    if (may_be_key && !word.empty() && known.keys.contains(word)) named.keys.push_back(word);
    const uint64_t number = std::strtoull(word.c_str(), nullptr, 10);
    if (known.txns.contains(number) && before != "commit_ts") named.txns.push_back(number);
  }
  return named;
}

/// Those of `keys` that changed up to the violation, the latest first.
std::vector<std::string> LastChanged(const Timeline& timeline, std::set<std::string> keys) {
  std::vector<std::string> changed;
  for (size_t i = timeline.violation.value_or(0); i-- > 0;) {
    const TimelineEvent& event = timeline.events[i];
    if (event.kind != "commit" && event.kind != "write") continue;
    for (const std::string& key : event.keys) {
      if (keys.erase(key) > 0) changed.push_back(key);
    }
  }
  return changed;
}

Named NamedIn(const Timeline& timeline) {
  Subject known;
  for (const TimelineEvent& event : timeline.events) {
    if (event.lane == "invariant") continue;
    known.keys.insert(event.keys.begin(), event.keys.end());
    known.txns.insert(event.txns.begin(), event.txns.end());
  }
  Named named;
  std::set<std::string> many;  // As of a read of all accounts, which says nothing about which one is wrong.
  const auto add_keys = [&](const std::vector<std::string>& keys) {
    if (std::set(keys.begin(), keys.end()).size() > kSubjectKeysMax) return many.insert(keys.begin(), keys.end());
    named.keys.insert(named.keys.end(), keys.begin(), keys.end());
  };
  // A workload's witness begins with its name, which may be a key too.
  const size_t name_end = timeline.words.find_first_of(": ");
  const bool has_name = name_end != std::string::npos && timeline.words[name_end] == ':';
  std::istringstream lines(timeline.words.substr(has_name ? name_end : 0));
  for (std::string line; std::getline(lines, line);) {
    const Named own = NamedInLine(line, known);
    // Of a list of commands, only the last one has the wrong answer.
    if (const size_t wrong = line.find(" returned "); wrong != std::string::npos) {
      const size_t begin = line.rfind("; ", wrong);
      if (begin != std::string::npos) add_keys(NamedInLine(line.substr(begin, wrong - begin), known).keys);
    }
    add_keys(own.keys);
    named.txns.insert(named.txns.end(), own.txns.begin(), own.txns.end());
  }
  const bool names_txns = !named.txns.empty();
  for (size_t i = timeline.events.size(); i-- > 0;) {
    const TimelineEvent& event = timeline.events[i];
    if (!IsNamedOperation(timeline.words, event)) continue;
    add_keys(event.keys);
    if (!names_txns) named.txns.insert(named.txns.end(), event.txns.begin(), event.txns.end());
  }
  for (std::string& key : LastChanged(timeline, many)) named.keys.push_back(std::move(key));
  return named;
}

template <class Item>
std::set<Item> FirstOf(const std::vector<Item>& items, size_t count) {
  std::set<Item> first;
  for (size_t i = 0; i < items.size() && first.size() < count; ++i) first.insert(items[i]);
  return first;
}

Subject SubjectOfEvent(const TimelineEvent& event) {
  return {.keys = FirstOf(event.keys, kSubjectKeysMax), .txns = FirstOf(event.txns, kSubjectTxnsMax)};
}

/// The keys that the client's unfinished operation has named, the latest first.
std::vector<std::string> KeysOfWaitingClient(const Timeline& timeline, const std::string& client) {
  std::vector<std::string> keys;
  for (size_t i = timeline.violation.value_or(0); i-- > 0;) {
    const TimelineEvent& event = timeline.events[i];
    if (event.lane != client) continue;
    if (event.kind == "begin") break;
    keys.insert(keys.end(), event.keys.begin(), event.keys.end());
  }
  return keys;
}

Subject SubjectOfWitness(const Timeline& timeline, const Named& named) {
  Subject subject{.keys = FirstOf(named.keys, kSubjectKeysMax), .txns = FirstOf(named.txns, kSubjectTxnsMax)};
  // A report on lack of progress goes on to list every machine.
  const std::string words = timeline.words.substr(0, timeline.words.find("\nscenario "));
  for (const uint64_t region : NumbersAfter(words, "region ")) subject.regions.insert(region);
  for (const uint64_t store : StoresIn(words)) subject.lanes.insert("node" + std::to_string(store));
  const std::string client = words.substr(0, words.find(' '));  // If the witness begins with a client's name.
  if (subject.keys.empty()) subject.keys = FirstOf(KeysOfWaitingClient(timeline, client), kSubjectKeysMax);
  if (!subject.keys.empty() || !subject.txns.empty() || !subject.regions.empty()) return subject;
  const auto is_its_operation = [&](const TimelineEvent& event) {
    return event.kind == "client" && event.lane == client;
  };
  if (std::ranges::any_of(timeline.events, is_its_operation)) return {.lanes = {client}};
  if (timeline.is_stall) return subject;
  // As after an assertion: what was being done last is the best guess.
  const TimelineEvent& last = timeline.events[*timeline.violation];
  for (size_t i = *timeline.violation + 1; i-- > 0 && timeline.events[i].event + 1 >= last.event;) {
    const TimelineEvent& event = timeline.events[i];
    if (last.kind == "exit" && event.lane != last.lane) continue;
    subject.regions.insert(event.regions.begin(), event.regions.end());
    if (subject.keys.empty()) subject.keys = SubjectOfEvent(event).keys;
    if (subject.txns.empty()) subject.txns = SubjectOfEvent(event).txns;
    if (event.lane != "invariant") subject.lanes.insert(event.lane);
  }
  return subject;
}

std::optional<size_t> FirstAnomaly(const Timeline& timeline, const Named& named) {
  const Subject all{.keys = {named.keys.begin(), named.keys.end()}, .txns = {named.txns.begin(), named.txns.end()}};
  std::optional<size_t> first;
  for (size_t i = 0; i <= *timeline.violation; ++i) {
    const TimelineEvent& event = timeline.events[i];
    if (event.kind != "anomaly") continue;
    if (all.HasKeyOf(event) || all.HasTxnOf(event)) return i;
    if (!first) first = i;
  }
  return first;
}

/// A line for each of the largest files that a store wrote between the last fault that took its space and its exit.
std::string FilesThatFilledDisk(const Timeline& timeline) {
  const TimelineEvent& exit = timeline.events[*timeline.violation];
  if (exit.kind != "exit" || !exit.text.starts_with("NO_SPACE")) return "";
  std::map<std::string, uint64_t> written;
  std::string since = "the run began";
  for (const TimelineEvent& event : timeline.events | std::views::take(*timeline.violation)) {
    const bool takes_space = event.kind == "fault" && event.text.contains("room_bytes");
    if (takes_space && std::ranges::includes(StoresIn(event.text), StoresIn(exit.lane))) {
      written.clear();
      since = event.text;
    }
    if (event.kind != "disk" || event.lane != exit.lane) continue;
    std::istringstream words(event.text);  // "write engine/000012.sst at 959 +196 OK"
    std::string verb;
    std::string file;
    std::string ignored;
    uint64_t bytes = 0;
    if (words >> verb >> file >> ignored >> ignored >> bytes && verb == "write") written[file] += bytes;
  }
  std::multimap<uint64_t, std::string, std::greater<>> by_size;
  for (const auto& [file, bytes] : written) by_size.emplace(bytes, file);
  std::string text = "\nIts largest writes since " + since + ":";
  for (const auto& [bytes, file] : by_size | std::views::take(kFillingFilesMax)) {
    text += "\n  " + std::to_string(bytes) + " bytes to " + file;
  }
  return text;
}

}  // namespace

void AddAnswers(Timeline& timeline, const std::map<std::string, std::string>& histories) {
  std::map<std::string, Answers> answers;
  for (const auto& [name, history] : histories) answers.emplace(name, Answers(history));
  for (TimelineEvent& event : timeline.events) {
    if (event.kind != "client") continue;
    const auto own = answers.find(event.lane.substr(0, event.lane.find('/')));
    if (own == answers.end()) continue;
    const uint64_t ordinal = OrdinalOf(event);
    const std::string answer = own->second.Of(event.lane, ordinal);
    if (!answer.empty()) event.text = event.text.substr(0, event.text.find(':')) + ": " + answer;
    const Answers::Touched touched = own->second.TouchedBy(event.lane, ordinal);
    for (const uint64_t start : touched.starts) {
      if (std::ranges::find(event.txns, start) == event.txns.end()) event.txns.push_back(start);
    }
    if (event.keys.empty()) event.keys = touched.keys;
  }
}

bool IsViolationDated(const Timeline& timeline) {
  return DatedViolation(timeline).has_value();
}

bool ShowsAtEnd(const Timeline& timeline) {
  if (!timeline.violation) return false;
  const std::string& kind = timeline.events[*timeline.violation].kind;
  return kind == "verdict" || kind == "final";
}

bool EndsLongOperation(const Timeline& timeline) {
  constexpr int64_t kLongNanos = 1'000'000'000;
  if (!timeline.violation || timeline.events[*timeline.violation].kind != "client") return false;
  const TimelineEvent& end = timeline.events[*timeline.violation];
  for (size_t i = *timeline.violation; i-- > 0;) {
    const TimelineEvent& event = timeline.events[i];
    if (event.kind == "begin" && event.lane == end.lane) return end.time_nanos - event.time_nanos >= kLongNanos;
  }
  return false;
}

void MarkWitness(Timeline& timeline, uint64_t located) {
  if (timeline.events.empty()) return;
  const std::string workload = timeline.words.substr(0, timeline.words.find(": "));
  const auto is_judged = [&](const TimelineEvent& event) {
    return event.event <= located &&
           (event.kind == "client" || (event.kind == "final" && event.lane.starts_with(workload)));
  };
  timeline.violation = located == 0 ? DatedViolation(timeline) : FindLast(timeline.events, is_judged);
  if (!timeline.violation) timeline.violation = timeline.events.size() - 1;
  // The words of a stall are prose about a client or a phase. They hold no evidence about keys.
  const Named named = timeline.is_stall ? Named() : NamedIn(timeline);
  if (ShowsAtEnd(timeline) && timeline.words.find("/final") != std::string::npos) {
    // The final read is no operation of the trace, but its replies are there.
    const Subject readers{.txns = {named.txns.begin(), named.txns.end()}};
    const auto is_read = [&](const TimelineEvent& event) { return event.kind == "reply" && readers.HasTxnOf(event); };
    timeline.violation = FindLast(timeline.events, is_read).value_or(*timeline.violation);
  }
  timeline.anomaly = FirstAnomaly(timeline, named);
  timeline.subject =
      timeline.anomaly ? SubjectOfEvent(timeline.events[*timeline.anomaly]) : SubjectOfWitness(timeline, named);
  for (size_t i = 0; i < timeline.events.size(); ++i) {
    TimelineEvent& event = timeline.events[i];
    event.witness = i == timeline.violation || i == timeline.anomaly || IsNamedOperation(timeline.words, event) ||
                    (timeline.subject.HasTxnOf(event) && timeline.subject.HasKeyOf(event) && event.kind != "request");
  }
  timeline.words += FilesThatFilledDisk(timeline);
}

}  // namespace orrery::faults
