#include "faults/view/page.h"

#include <nlohmann/json.hpp>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace orrery {

/// The output of assemble.py.
extern const std::string_view kViewerPage;

namespace faults {
namespace {

using Json = nlohmann::json;

constexpr std::string_view kDataMarker = "@DATA@";

/// Identifiers become strings, because JavaScript's numbers have only 53 bits.
template <class Numbers>
std::vector<std::string> Decimals(const Numbers& numbers) {
  std::vector<std::string> decimals;
  for (const uint64_t number : numbers) decimals.push_back(std::to_string(number));
  return decimals;
}

/// Numbers distinct strings in the order of their first use.
class Dictionary {
 public:
  size_t IdOf(const std::string& name) {
    const auto [entry, is_new] = ids_.try_emplace(name, names_.size());
    if (is_new) names_.emplace_back(name);
    return entry->second;
  }
  const std::vector<std::string>& names() const { return names_; }

 private:
  std::unordered_map<std::string, size_t> ids_;
  std::vector<std::string> names_;
};

/// Strings that repeat: each distinct one is stored once.
class NameColumn {
 public:
  void Add(const std::string& name) { ids_.push_back(dictionary_.IdOf(name)); }
  Json ToJson() const { return {{"names", dictionary_.names()}, {"ids", ids_}}; }

 private:
  Dictionary dictionary_;
  std::vector<size_t> ids_;
};

/// Texts are most of a page, and differ mainly in their long numbers. Each is cut around those, and stored as the ids
/// of its pieces: five bits a character above '?', lowest first, with the sixth bit set where more follow.
class TextColumn {
 public:
  void Add(std::string_view text) {
    std::string& code = codes_.emplace_back();
    while (!text.empty()) {
      const size_t length = FirstPieceLength(text);
      size_t id = pieces_.IdOf(std::string(text.substr(0, length)));
      for (; id >= 32; id /= 32) code += static_cast<char>('?' + 32 + id % 32);
      code += static_cast<char>('?' + id);
      text.remove_prefix(length);
    }
  }
  Json ToJson() const { return {{"pieces", pieces_.names()}, {"codes", codes_}}; }

 private:
  static size_t FirstPieceLength(std::string_view text) {
    constexpr size_t kLongNumberDigits = 3;
    size_t digits = 0;
    for (size_t i = 0; i < text.size(); ++i) {
      const bool is_digit = text[i] >= '0' && text[i] <= '9';
      if (!is_digit && digits >= kLongNumberDigits) return i;
      digits = is_digit ? digits + 1 : 0;
      if (digits == kLongNumberDigits && i >= digits) return i + 1 - digits;
    }
    return text.size();
  }

  Dictionary pieces_;
  std::vector<std::string> codes_;
};

/// A list of names for each event.
class NameListColumn {
 public:
  void Add(const std::vector<std::string>& names) {
    counts_.push_back(names.size());
    for (const std::string& name : names) names_.Add(name);
  }
  Json ToJson() const {
    Json column = names_.ToJson();
    column["counts"] = counts_;
    return column;
  }

 private:
  NameColumn names_;
  std::vector<size_t> counts_;
};

/// Numbers that grow slowly, each stored as its difference from the previous one.
class DeltaColumn {
 public:
  void Add(int64_t value) {
    deltas_.push_back(value - previous_);
    previous_ = value;
  }
  Json ToJson() const { return deltas_; }

 private:
  int64_t previous_ = 0;
  std::vector<int64_t> deltas_;
};

/// The type RunData of run.js.
Json RunData(const Timeline& timeline, const std::string& explain_command) {
  DeltaColumn times, numbers;
  NameColumn actors, lanes, kinds;
  TextColumn texts;
  NameListColumn keys, txns, regions;
  std::vector<size_t> witness;
  for (size_t i = 0; i < timeline.events.size(); ++i) {
    const TimelineEvent& event = timeline.events[i];
    times.Add(event.time_nanos);
    numbers.Add(static_cast<int64_t>(event.event));
    actors.Add(event.actor);
    lanes.Add(event.lane);
    kinds.Add(event.kind);
    texts.Add(event.text);
    keys.Add(event.keys);
    txns.Add(Decimals(event.txns));
    regions.Add(Decimals(event.regions));
    if (event.witness) witness.push_back(i);
  }
  return {{"title", timeline.title},
          {"outcome", timeline.outcome},
          {"words", timeline.words},
          {"repro", timeline.repro},
          {"explain", explain_command},
          {"violation", timeline.violation ? Json(*timeline.violation) : Json()},
          {"anomaly", timeline.anomaly ? Json(*timeline.anomaly) : Json()},
          {"suspects",
           {{"key", timeline.subject.keys},
            {"txn", Decimals(timeline.subject.txns)},
            {"region", Decimals(timeline.subject.regions)}}},
          {"witness", witness},
          {"times", times.ToJson()},
          {"numbers", numbers.ToJson()},
          {"actors", actors.ToJson()},
          {"lanes", lanes.ToJson()},
          {"kinds", kinds.ToJson()},
          {"texts", texts.ToJson()},
          {"keys", keys.ToJson()},
          {"txns", txns.ToJson()},
          {"regions", regions.ToJson()}};
}

}  // namespace

std::string RenderTimelinePage(const Timeline& timeline, const std::string& explain_command) {
  const size_t marker = kViewerPage.find(kDataMarker);
  std::string page(kViewerPage.substr(0, marker));
  // Only "<" can end a script element or change how it is parsed, and in JSON it occurs only within strings.
  for (const char c : RunData(timeline, explain_command).dump(-1, ' ', true, Json::error_handler_t::replace)) {
    if (c == '<') {
      page += "\\u003c";
    } else {
      page += c;
    }
  }
  page += kViewerPage.substr(marker + kDataMarker.size());
  return page;
}

}  // namespace faults
}  // namespace orrery
