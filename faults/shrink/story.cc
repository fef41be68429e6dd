#include "faults/shrink/story.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

#include "faults/explain/timeline.h"
#include "faults/explain/witness.h"
#include "faults/run/count_text.h"
#include "faults/shrink/capsule_edit.h"
#include "faults/shrink/settings.h"
#include "faults/shrink/story_focus.h"
#include "faults/shrink/story_names.h"

namespace orrery::faults {
namespace {

constexpr size_t kColumnsMax = 118;
constexpr size_t kWitnessLinesMax = 8;
constexpr size_t kAnomalyLinesMax = 3;
/// A capsule with no more faults, or no more operations, is taken to need each of them.
constexpr size_t kFewEntries = 10;
constexpr std::string_view kCrashPrefix = "node_crashed/";

/// How telling a line is: the lowest go first.
enum class Weight : uint8_t {
  kDetail,
  kReturn,
  kLife,
  kComplaint,
  kLeader,
  kOperation,
  kFault,
  kRelated,          ///< About a region of the witness, at another store.
  kNamed,            ///< About a region of the witness at its store, or a fault, exit or start of that store.
  kOfKey,            ///< A change of a key of the witness, or an operation on it, up to the failure.
  kNeededOperation,  ///< Named by the witness, or one of few.
  kNeededFault,      ///< One of few.
  kViolation,
};

struct Line {
  Weight weight = Weight::kDetail;
  std::string text;
};

std::string Shortened(std::string text) {
  if (text.size() <= kColumnsMax) return text;
  text.resize(kColumnsMax - 3);
  // Not within a character of several bytes.
  while (!text.empty() && (static_cast<unsigned char>(text.back()) & 0xC0) == 0x80) text.pop_back();
  if (!text.empty() && static_cast<unsigned char>(text.back()) >= 0xC0) text.pop_back();
  return text + "...";
}

std::vector<std::string> LinesOf(const std::string& text) {
  std::vector<std::string> lines;
  std::istringstream stream(text);
  for (std::string line; std::getline(stream, line);) {
    if (!line.empty()) lines.push_back(line);
  }
  return lines;
}

/// Long lines of a witness go on in the next one: their ends often say what matters.
std::vector<std::string> Wrapped(const std::vector<std::string>& lines) {
  constexpr size_t kWidth = kColumnsMax - 4;
  std::vector<std::string> wrapped;
  for (std::string line : lines) {
    while (line.size() > kWidth && line.rfind(' ', kWidth) != std::string::npos &&
           line.rfind(' ', kWidth) > kWidth / 2) {
      const size_t blank = line.rfind(' ', kWidth);
      wrapped.push_back(line.substr(0, blank));
      line = "  " + line.substr(blank + 1);
    }
    wrapped.push_back(line);
  }
  return wrapped;
}

/// "node2/boot3" is "store2"; its boot is told when it matters.
std::string StoreName(const std::string& actor) {
  const std::string machine = actor.substr(0, actor.find('/'));
  return machine.starts_with("node") ? "store" + machine.substr(4) : machine;
}

/// Turns the events of a run into lines of a story.
class Teller {
 public:
  Teller(const Capsule& capsule, const Timeline& timeline, StoryFocus focus)
      : capsule_(capsule), timeline_(timeline), focus_(std::move(focus)) {
    for (size_t i = 0; i < timeline.events.size(); ++i) Hear(timeline.events[i], i);
  }

  std::vector<Line> Take() { return std::move(lines_); }

 private:
  void Hear(const TimelineEvent& event, size_t index) {
    const std::string who = StoreName(event.actor);
    if (event.lane == "nemesis") return Tell(event, OfFault(event), "FAULT " + event.text);
    if (event.kind == "violation") {
      return Tell(event, Weight::kViolation, "VIOLATION " + event.text.substr(0, event.text.find(':')));
    }
    if (index == timeline_.anomaly) return TellWhole(event, Weight::kViolation, "ANOMALY " + event.text);
    const bool leads_there = index <= timeline_.anomaly.value_or(timeline_.violation.value_or(0));
    const bool of_key = leads_there && timeline_.subject.HasKeyOf(event);
    if (event.kind == "client") return Tell(event, OfOperation(event, of_key), event.actor + ": " + event.text);
    if (event.kind == "note") return Tell(event, OfOperation(event, of_key), event.actor + " notes: " + event.text);
    if (!event.actor.starts_with("node")) return;
    if (of_key && IsRowChange(event)) return Tell(event, Weight::kOfKey, event.kind + " " + event.text);
    if (event.kind == "crash") {
      return Tell(event, OfStore(event, Weight::kLife), who + (event.text == "power_loss" ? " loses power" : " dies"));
    }
    if (event.kind == "lost") return TellWhole(event, OfStore(event, Weight::kComplaint), event.text);
    if (event.kind == "disk_error") {
      return Tell(event, OfStore(event, Weight::kComplaint), "the disk of " + who + " fails: " + event.text);
    }
    if (event.kind == "exit")
      return Tell(event, OfStore(event, Weight::kComplaint), who + " exits by itself: " + event.text);
    if (event.kind == "boot" && !event.actor.ends_with("/boot1")) {
      return Tell(event, OfStore(event, Weight::kReturn), who + " starts again");
    }
    if (event.kind == "leader") {
      const size_t term = event.text.find(" term ");  // "region 7 term 3 peer 2".
      const std::string rest = event.text.substr(std::min(term, event.text.size()));
      return Tell(event, OfRegion(who, event.text, Weight::kLeader),
                  fmt::format("{} becomes leader of {},{}", who, event.text.substr(0, term),
                              rest.substr(0, rest.find(" peer "))));
    }
    if (event.kind == "log") HearLog(event);
  }

  Weight OfStore(const TimelineEvent& event, Weight usual) const {
    return focus_.HasStoreIn(event.actor) ? Weight::kNamed : usual;
  }

  Weight OfRegion(const std::string& who, const std::string& words, Weight usual) const {
    if (!focus_.HasRegionIn(words)) return usual;
    return !focus_.has_stores() || focus_.HasStoreIn(who + " " + words) ? Weight::kNamed : Weight::kRelated;
  }

  Weight OfFault(const TimelineEvent& event) const {
    if (capsule_.faults.size() <= kFewEntries) return Weight::kNeededFault;
    return focus_.HasRegionIn(event.text) || focus_.HasStoreIn(event.text) ? Weight::kNamed : Weight::kFault;
  }

  Weight OfOperation(const TimelineEvent& event, bool of_key) const {
    const bool needed = event.witness || timeline_.subject.HasTxnOf(event);
    if (needed || capsule_.operation_count() <= kFewEntries) return Weight::kNeededOperation;
    return of_key ? Weight::kOfKey : Weight::kOperation;
  }

  void HearLog(const TimelineEvent& event) {
    const size_t blank = event.text.find(' ');
    if (blank == std::string::npos) return;
    const std::string level = event.text.substr(0, blank);
    const std::string words = WithReadableBorders(event.text.substr(blank + 1));
    const std::string who = StoreName(event.actor);
    focus_.FollowSplit(words);
    if (level == "warn" || level == "error") {
      return Tell(event, OfRegion(who, words, Weight::kComplaint), who + " says: " + words);
    }
    if (focus_.HasRegionIn(words) || words.find("snapshot: ") != std::string::npos) {
      Tell(event, OfRegion(who, words, Weight::kDetail),
           who + ": " + words.substr(words.starts_with("region: ") ? 8 : 0));
    }
  }

  static std::string Told(const TimelineEvent& event, const std::string& text) {
    return fmt::format("  {:>5}.{:03} s  {}", event.time_nanos / 1'000'000'000, event.time_nanos / 1'000'000 % 1000,
                       text);
  }
  void Tell(const TimelineEvent& event, Weight weight, const std::string& text) {
    lines_.push_back({weight, Shortened(Told(event, text))});
  }
  void TellWhole(const TimelineEvent& event, Weight weight, const std::string& text) {
    std::vector<std::string> parts = Wrapped({Told(event, text)});
    parts.resize(std::min(parts.size(), kAnomalyLinesMax));
    for (size_t i = 0; i < parts.size(); ++i) lines_.push_back({weight, Shortened((i == 0 ? "" : "  ") + parts[i])});
  }

  const Capsule& capsule_;
  const Timeline& timeline_;
  StoryFocus focus_;
  std::vector<Line> lines_;
};

/// The least telling lines go until `room` are left; within a weight those in the middle go first, but of
/// those about the witness the earliest.
size_t Thin(std::vector<Line>& lines, size_t room) {
  size_t gone = 0;
  for (int weight = 0; weight <= static_cast<int>(Weight::kViolation) && lines.size() > room; ++weight) {
    std::vector<size_t> places;
    for (size_t i = 0; i < lines.size(); ++i) {
      if (static_cast<int>(lines[i].weight) == weight) places.push_back(i);
    }
    const size_t surplus = std::min(places.size(), lines.size() - room);
    const bool of_witness = weight >= static_cast<int>(Weight::kRelated) && weight <= static_cast<int>(Weight::kOfKey);
    const size_t first = of_witness ? 0 : (places.size() - surplus) / 2;
    for (size_t i = surplus; i-- > 0;) lines.erase(lines.begin() + static_cast<ptrdiff_t>(places[first + i]));
    gone += surplus;
  }
  return gone;
}

std::string StreamsText(const Capsule& capsule) {
  const std::vector<sim::ChoiceStream> seeded = StreamsNotCalm(capsule);
  if (seeded.empty()) return "it needs no random timing";
  std::vector<std::string_view> names;
  for (const sim::ChoiceStream stream : seeded) names.push_back(sim::ChoiceStreamName(stream));
  return fmt::format("still random: {}", fmt::join(names, ", "));
}

}  // namespace

std::string TellStory(const Capsule& capsule, const StorySources& sources) {
  std::vector<std::string> told;
  const std::string size = fmt::format(": {}, {}", CountText(capsule.faults.size(), "fault"),
                                       CountText(capsule.operation_count(), "operation"));
  told.push_back(sources.signature + size);  // Never shortened: it is what known failures are matched by.
  const std::string spares = capsule.cluster.spares == 0 ? "" : ", " + CountText(capsule.cluster.spares, "spare store");
  told.push_back(Shortened(fmt::format("{}{}, {}; {}", CountText(capsule.cluster.stores, "store"), spares,
                                       CountText(capsule.client_count(), "client"), StreamsText(capsule))));
  for (std::string& line : SettingsLines(capsule)) told.push_back(std::move(line));
  Timeline timeline{.words = sources.words,
                    .events = ParseTrace(sources.trace),
                    .is_stall = sources.signature.starts_with("liveness/")};
  AddAnswers(timeline, sources.histories);
  MarkWitness(timeline, 0);
  const StoryFocus focus(timeline);
  const std::string subject = focus.ToString();
  told.push_back(Shortened(subject.empty() ? "What happened:" : "What happened, above all to " + subject + ":"));
  // The command that ends a report on a stall names a temporary file.
  const std::string words = sources.words.substr(0, sources.words.find("\nrepro: "));
  std::vector<std::string> witness = Wrapped(LinesOf(WithReadableBorders(words)));
  if (witness.size() > kWitnessLinesMax) witness.resize(kWitnessLinesMax);
  // Who aborts says nothing more; the signature knows where it was.
  if (witness.empty() && sources.signature.starts_with(kCrashPrefix))
    witness = {"node code aborted the process, at " + sources.signature.substr(kCrashPrefix.size())};
  std::vector<Line> lines = Teller(capsule, timeline, focus).Take();
  // Two for what is said below.
  const size_t room = kStoryLinesMax - told.size() - witness.size() - 2;
  const size_t gone = Thin(lines, room);
  for (const Line& line : lines) told.push_back(line.text);
  if (gone > 0) told.push_back(fmt::format("  ({} omitted)", CountText(gone, "less relevant line")));
  told.emplace_back(witness.empty() ? "The checker gave no explanation." : "Why that is wrong:");
  for (const std::string& line : witness) told.push_back(Shortened("  " + line));
  std::string text;
  for (const std::string& line : told) text += line + "\n";
  return text;
}

}  // namespace orrery::faults
