#include "faults/explain/timeline.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <initializer_list>
#include <map>
#include <utility>
#include "runtime/base/parse_digits.h"

namespace orrery::faults {
namespace {

bool IsOneOf(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

template <class Item>
void SortUnique(std::vector<Item>& items) {
  std::sort(items.begin(), items.end());
  items.erase(std::unique(items.begin(), items.end()), items.end());
}

/// The quoted texts after `key `, `key=` and `primary_key=`, and those in `keys=[...]`.
std::vector<std::string> KeysIn(std::string_view text) {
  std::vector<std::string> keys;
  bool in_list = false;
  for (size_t open = text.find('"'); open != std::string_view::npos; open = text.find('"')) {
    const size_t close = text.find('"', open + 1);
    if (close == std::string_view::npos) break;
    const std::string_view before = text.substr(0, open);
    const std::string_view field =
        before.substr(before.find_last_of(" {", before.size() < 2 ? 0 : before.size() - 2) + 1);
    in_list = (in_list && before == " ") || field == "keys=[";
    if (in_list || IsOneOf(field, {"key ", "key=", "primary_key="}))
      keys.emplace_back(ListedKey(text.substr(open + 1, close - open - 1)));
    text.remove_prefix(close + 1);
  }
  SortUnique(keys);
  return keys;
}

void FindSubjects(TimelineEvent& event) {
  event.keys = KeysIn(event.text);
  event.regions = NumbersAfter(event.text, "region ");
  SortUnique(event.regions);
  // A reader's version is its start timestamp. An epoch's version is far too small to be one.
  constexpr uint64_t kTimestampMin = uint64_t{1} << 40;
  for (const std::string_view prefix : {"start_ts ", "start_ts=", "start_version=", "lock_ts=", "lock_version=", "txn=",
                                        "transaction ", "version=", "version "}) {
    for (const uint64_t number : NumbersAfter(event.text, prefix)) {
      if (number >= kTimestampMin && number != UINT64_MAX) event.txns.push_back(number);
    }
  }
  SortUnique(event.txns);
}

class TraceParser {
 public:
  void Add(const TraceLine& parsed) {
    TimelineEvent event;
    number_ = parsed.event == 0 ? number_ : parsed.event;
    const std::string_view actor = parsed.actor;
    std::string_view kind = parsed.kind;
    std::string_view line = parsed.text;
    if (IsOneOf(kind,
                {"", "delivery", "job", "job_done", "timer", "disconnect", "background", "stream", "machine", "work"}))
      return;
    if (kind == "disk" && (line.ends_with(" IO_ERROR") || line.ends_with(" NO_SPACE"))) kind = "disk_error";
    if (kind == "log" && TakePrefix(line, "debug ")) kind = KindOfDebugLine(actor, line);
    if (kind.empty() || (kind == "log" && line.find(" leads in term ") != std::string_view::npos)) return;
    event.time_nanos = parsed.time_nanos;
    event.event = number_;
    event.actor = AsciiOnly(actor);
    event.lane = LaneOf(event.actor);
    event.kind = actor == "nemesis" ? "fault" : AsciiOnly(kind);
    event.text = AsciiOnly(line);
    if (IsOneOf(kind, {"lost", "dropped"}) && event.lane.starts_with("node")) {
      event.text.insert(0, "store " + event.lane.substr(4) + " ");
    }
    if (kind != "disk") FindSubjects(event);
    if (kind == "client") AddRequested(event);
    events_.push_back(std::move(event));
  }

  std::vector<TimelineEvent> Finish() {
    // The end of the run ends all processes.
    while (!events_.empty() && events_.back().kind == "crash") events_.pop_back();
    AddRedisKeys();
    return std::move(events_);
  }

 private:
  /// The keys of a Redis command are those of its words for which the stores were asked. Its operation gets them too.
  void AddRedisKeys() {
    std::set<std::string, std::less<>> known;
    for (const TimelineEvent& event : events_) known.insert(event.keys.begin(), event.keys.end());
    std::map<std::string, std::vector<std::string>> used;  // By lane, since its last operation ended.
    for (TimelineEvent& event : events_) {
      if (event.kind == "client") {
        for (std::string& key : std::exchange(used[event.lane], {})) event.keys.push_back(std::move(key));
        SortUnique(event.keys);
      }
      if (event.kind != "redis") continue;
      if (event.text.starts_with("EXEC ")) event.keys = used[event.lane];
      std::string_view words = std::string_view(event.text).substr(0, event.text.rfind(" -> "));
      while (!words.empty()) {
        const std::string_view word = TakeWord(words);
        const auto key =
            word.size() > 2 && word.front() == '"' ? known.find(word.substr(1, word.size() - 2)) : known.end();
        if (key == known.end()) continue;
        event.keys.push_back(*key);
        used[event.lane].push_back(*key);
      }
      SortUnique(event.keys);
    }
  }

  /// Empty if the line is left out.
  std::string_view KindOfDebugLine(std::string_view actor, std::string_view& line) {
    if (TakePrefix(line, "raft: ")) return "raft";
    if (TakePrefix(line, "redis client: ")) return "redis";
    if (TakePrefix(line, "client: done ")) return line.find(" -> failed ") == std::string_view::npos ? "" : "no_reply";
    if (actor.starts_with("node") || !TakePrefix(line, "client: send ")) return "";
    // Other requests may be about an earlier transaction, or about that of another client.
    const std::string_view method = line.substr(0, line.find(' '));
    if (!method.starts_with("Raw") &&
        !IsOneOf(method, {"KvGet", "KvBatchGet", "KvScan", "KvPrewrite", "KvPessimisticLock"}))
      return "";
    TimelineEvent sent{.text = std::string(line)};
    FindSubjects(sent);
    Subject& requested = requested_[LaneOf(actor)];
    requested.keys.insert(sent.keys.begin(), sent.keys.end());
    requested.txns.insert(sent.txns.begin(), sent.txns.end());
    return "";
  }

  void AddRequested(TimelineEvent& operation) {
    const Subject own = std::exchange(requested_[operation.lane], {});
    operation.keys.insert(operation.keys.end(), own.keys.begin(), own.keys.end());
    operation.txns.insert(operation.txns.end(), own.txns.begin(), own.txns.end());
    // Where clients share a process, only the number of the operation's key tells their requests apart.
    const auto shared = requested_.find(operation.lane.substr(0, operation.lane.find('/')) + "/clients");
    const std::vector<uint64_t> numbers = NumbersAfter(operation.text, "key ");
    if (shared == requested_.end() || numbers.empty()) return;
    const std::string suffix = fmt::format("/{:06}", numbers.front());
    for (const std::string& key : shared->second.keys) {
      if (key.ends_with(suffix)) operation.keys.push_back(key);
    }
  }

  uint64_t number_ = 0;
  std::map<std::string, Subject> requested_;  ///< By lane, since its last operation ended.
  std::vector<TimelineEvent> events_;
};

template <class Item>
bool HoldsAny(const std::set<Item>& set, const std::vector<Item>& items) {
  return std::any_of(items.begin(), items.end(), [&set](const Item& item) { return set.contains(item); });
}

}  // namespace

bool Subject::HasKeyOf(const TimelineEvent& event) const {
  return HoldsAny(keys, event.keys);
}
bool Subject::HasTxnOf(const TimelineEvent& event) const {
  return HoldsAny(txns, event.txns);
}
bool Subject::HasRegionOf(const TimelineEvent& event) const {
  return HoldsAny(regions, event.regions);
}

std::string_view TakeWord(std::string_view& text) {
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  const std::string_view word = text.substr(0, text.find(' '));
  text.remove_prefix(word.size());
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  return word;
}

bool TakePrefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

std::string AsciiOnly(std::string_view text) {
  std::string ascii;
  for (const char c : text) {
    if (c >= ' ' && c < 0x7f) {
      ascii += c;
    } else {
      ascii += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
    }
  }
  return ascii;
}

std::string LaneOf(std::string_view actor) {
  const std::string_view machine = actor.substr(0, std::min(actor.find("/boot"), actor.find("/disk")));
  // "node1>node2" is a link, "node1-bank0/client1" a connection; a workload's name may hold a dash too.
  const bool is_link = machine.find('>') != std::string_view::npos ||
                       (machine.starts_with("node") && machine.find('-') != std::string_view::npos);
  return is_link ? "network" : std::string(machine);
}

void ForEachTraceLine(std::string_view trace, const std::function<void(const TraceLine&)>& visit) {
  while (!trace.empty()) {
    std::string_view line = trace.substr(0, trace.find('\n'));
    trace.remove_prefix(std::min(line.size() + 1, trace.size()));
    const std::string_view seconds = TakeWord(line);
    const size_t point = seconds.find('.');
    if (point == std::string_view::npos) continue;
    const std::optional<uint32_t> whole = ParseDigits<uint32_t>(seconds.substr(0, point));
    const std::optional<uint32_t> nanos = ParseDigits<uint32_t>(seconds.substr(point + 1));
    if (!whole || !nanos) continue;
    visit({.time_nanos = int64_t{*whole} * 1'000'000'000 + *nanos,
           .event = ParseDigits<uint64_t>(TakeWord(line)).value_or(0),
           .actor = TakeWord(line),
           .kind = TakeWord(line),
           .text = line});
  }
}

std::vector<TimelineEvent> ParseTrace(std::string_view trace) {
  TraceParser parser;
  ForEachTraceLine(trace, [&](const TraceLine& line) { parser.Add(line); });
  return parser.Finish();
}

bool IsRowChange(const TimelineEvent& event) {
  return IsOneOf(event.kind, {"lock", "unlock", "commit", "rollback", "collect", "write"});
}

std::set<uint64_t> StoresIn(std::string_view text) {
  std::set<uint64_t> stores;
  for (const std::string_view prefix : {"store ", "store", "node"}) {
    for (const uint64_t store : NumbersAfter(text, prefix)) stores.insert(store);
  }
  return stores;
}

uint64_t OrdinalOf(const TimelineEvent& event) {
  const std::vector<uint64_t> ordinals = NumbersAfter(event.text, "#");
  return ordinals.empty() ? 0 : ordinals.front();
}

std::string ListedKey(std::string_view key) {
  // A raw key of API V2 in the default keyspace, and server/redis/data/layout.h.
  if (TakePrefix(key, R"(r\x00\x00\x00)")) return std::string(key);
  constexpr size_t kRedisPrefixBytes = sizeof("redis/00/") - 1;
  if (!key.starts_with("redis/") || key.size() <= kRedisPrefixBytes || key[kRedisPrefixBytes - 1] != '/') {
    return std::string(key);
  }
  size_t end = key.find(R"(\x00)");
  while (end != std::string_view::npos && key.substr(end).starts_with(R"(\x00\xff)"))
    end = key.find(R"(\x00)", end + 1);
  std::string name(key.substr(0, end).substr(kRedisPrefixBytes));
  if (name.ends_with(' ')) name.replace(name.size() - 1, 1, R"(\x20)");  // As QuotedText() writes the name alone.
  return name;
}

std::vector<uint64_t> NumbersAfter(std::string_view text, std::string_view prefix) {
  std::vector<uint64_t> numbers;
  bool quoted = false;
  size_t looked = 0;
  for (size_t at = text.find(prefix); at != std::string_view::npos; at = text.find(prefix, at + 1)) {
    quoted ^= std::count(text.begin() + looked, text.begin() + at, '"') % 2 != 0;
    looked = at;
    const auto before = static_cast<unsigned char>(at == 0 ? ' ' : text[at - 1]);
    if (quoted || std::isalnum(before) != 0 || before == '_') continue;
    uint64_t number = 0;
    if (std::from_chars(text.begin() + at + prefix.size(), text.end(), number).ec == std::errc())
      numbers.push_back(number);
  }
  return numbers;
}

}  // namespace orrery::faults
