#include "faults/explain/stall.h"
#include "faults/explain/witness.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cmath>
#include <cstdlib>

namespace orrery::faults {
namespace {

using Step = WorkGraph::Step;
using Steps = std::vector<const Step*>;
using Tasks = std::set<uint64_t>;

constexpr int64_t kSecond = 1'000'000'000;
/// How far back work is followed that is no operation.
constexpr int64_t kRecentNanos = 20 * kSecond;
/// A failed attempt counts as much as a wait of this length, so that quick refusals are shown too.
constexpr int64_t kFailureNanos = kSecond / 10;
constexpr size_t kGroupsMax = 5;
constexpr size_t kExpandedMax = 3;
/// In levels of indentation, of which a nested call takes two.
constexpr size_t kDepthMax = 8;
constexpr size_t kTextBytesMax = 200;

std::string Seconds(int64_t nanos) {
  return fmt::format("{}.{:03} s", nanos / kSecond, nanos % kSecond / 1'000'000);
}

std::string Cut(std::string_view text) {
  return std::string(text.substr(0, kTextBytesMax)) + (text.size() > kTextBytesMax ? " ..." : "");
}

bool IsFailure(const Step& step) {
  return step.kind == Step::Kind::kCall &&
         (!step.answer.starts_with("ok") || step.answer.find(" failure={") != std::string::npos);
}

/// The answer to a call, reduced to the error's message if it has one.
std::string AnswerText(const Step& call) {
  if (!IsFailure(call)) return "ok";
  if (call.answer.empty()) return "no answer yet";
  const size_t message = call.answer.starts_with("failed ") ? 0 : call.answer.find("message=\"");
  if (message == std::string::npos) return call.answer;
  const size_t open = call.answer.find('"', message) + 1;
  return call.answer.substr(open, call.answer.find('"', open) - open);
}

/// Steps with equal keys are shown as one.
std::string KeyOf(const Step& step) {
  if (step.kind == Step::Kind::kWait) return step.text + step.frames;
  std::string words = step.kind == Step::Kind::kCall ? AnswerText(step) : step.text;
  words.resize(std::min(words.size(), words.find('"')));
  std::erase_if(words, [](unsigned char c) { return std::isdigit(c) != 0; });
  return step.kind == Step::Kind::kCall ? fmt::format("{} {} {}", step.method(), step.store, words) : words;
}

std::optional<uint64_t> FirstAfter(std::string_view text, std::string_view prefix) {
  const std::vector<uint64_t> numbers = NumbersAfter(text, prefix);
  return numbers.empty() ? std::nullopt : std::optional(numbers.front());
}

class StallFollower {
 public:
  StallFollower(const Timeline& timeline, const WorkGraph& graph) : timeline_(timeline), graph_(graph) {}

  std::string Text() {
    if (const WorkGraph::Operation* const named = timeline_.is_stall ? NamedOperation() : nullptr) {
      // If the words give a time, the client has had no success since then, also in later operations.
      FollowOperation(*named, IsDated() && !named->acknowledged ? graph_.end : std::min(named->ended, graph_.end));
    } else if (timeline_.is_stall) {
      FollowUnfinished();
    } else if (EndsLongOperation(timeline_)) {
      FollowViolating();
      return std::move(text_);
    }
    FollowBackground();
    return std::move(text_);
  }

 private:
  bool IsDated() const { return timeline_.words.find(" began ") == timeline_.words.find(' '); }

  /// The operation that began at the time in the words, or else the client's longest one since its last success.
  const WorkGraph::Operation* NamedOperation() const {
    const std::string& words = timeline_.words;
    const std::string client = words.substr(0, words.find(' '));
    const size_t at = IsDated() ? words.find(" at ") : std::string::npos;
    const int64_t stated = at == std::string::npos ? 0 : std::llround(std::strtod(&words[at + 4], nullptr) * kSecond);
    const auto length = [&](const WorkGraph::Operation& one) { return std::min(one.ended, graph_.end) - one.began; };
    const WorkGraph::Operation* found = nullptr;
    for (const WorkGraph::Operation& operation : graph_.operations) {
      if (operation.client != client) continue;
      // Several operations may begin within the stated millisecond, and all but the last of them were quick.
      const bool fits = at != std::string::npos ? std::abs(operation.began - stated) <= kSecond / 1000
                                                : !found || found->acknowledged || length(operation) > length(*found);
      if (fits) found = &operation;
      if (at == std::string::npos && operation.acknowledged) found = &operation;
    }
    return found;
  }

  void FollowOperation(const WorkGraph::Operation& operation, int64_t until) {
    const bool spans_phases = operation.began < graph_.phase_began && graph_.phase_began < until;
    text_ +=
        fmt::format("\nWhat {} waited for since it began {} at {}{}:\n", operation.client, operation.text,
                    Seconds(operation.began), spans_phases ? ", in the phase from " + Seconds(graph_.phase_began) : "");
    FollowRoot(operation.task, operation.began, spans_phases ? graph_.phase_began : operation.began, until);
  }

  void FollowViolating() {
    const TimelineEvent& end = timeline_.events[*timeline_.violation];
    const auto operation = std::ranges::find_if(graph_.operations, [&](const WorkGraph::Operation& one) {
      return one.client == end.lane && one.ended == end.time_nanos;
    });
    if (operation == graph_.operations.end()) return;
    FollowOperation(*operation, operation->ended);
    // A store may hand a command to a fiber that serves many connections.
    const Steps failed = StepsIf([&](const Step& step) {
      return step.kind == Step::Kind::kCall && IsFailure(step) && step.ended - step.began >= kSecond / 2 &&
             FirstAfter(step.text, "region ") && graph_.tasks.at(step.task).lane.starts_with("node") &&
             !shown_.contains(IndexOf(&step));
    });
    if (failed.empty()) return;
    Line(1, "Meanwhile these calls of stores failed after long waits:");
    AddSteps(failed, 2, "");
  }

  /// The operations that had not ended, and what the operator was doing last, such as the final reads.
  void FollowUnfinished() {
    size_t count = 0;
    for (const WorkGraph::Operation& operation : graph_.operations) {
      if (operation.ended == WorkGraph::kNever && count++ < kExpandedMax) FollowOperation(operation, graph_.end);
    }
    const std::string phase = timeline_.words.substr(0, timeline_.words.find(':'));
    for (const auto& [id, task] : graph_.tasks) {
      const bool is_operators = task.role == phase || (task.lane == "operator" && task.parent == 0);
      if (!is_operators || task.last_active + kSecond < graph_.end || count++ >= kExpandedMax) continue;
      const int64_t from = std::max(task.began, graph_.end - kRecentNanos);
      text_ += fmt::format("\nWhat the operator's fiber \"{}\" waited for since {}:\n", task.role, Seconds(from));
      FollowRoot(id, task.began, from, graph_.end);
    }
  }

  /// Fibers that `task` started before `began` belong to earlier work.
  void FollowRoot(uint64_t task, int64_t began, int64_t from, int64_t until) {
    from_ = from;
    until_ = until;
    const Tasks own = WithChildren({task}, began);
    const Steps steps = StepsOf(own);
    AddSteps(steps, 1, "");
    if (std::ranges::none_of(steps, [](const Step* step) { return step->text.starts_with("stream"); })) return;
    Tasks servers;
    for (const auto& [stream, readers] : graph_.streams) {
      if (std::ranges::none_of(readers, [&](uint64_t reader) { return own.contains(reader); })) continue;
      std::ranges::copy_if(readers, std::inserter(servers, servers.end()),
                           [&](uint64_t id) { return !own.contains(id); });
    }
    // In one list, the many long polls of a connection's other fibers would outweigh the command that it is serving.
    Tasks started = WithChildren(servers, 0);
    std::erase_if(started, [&](uint64_t id) { return servers.contains(id); });
    AddSection("At the other end of its connections:", StepsOf(servers));
    AddSection("In the fibers that the other end has started:", StepsOf(started));
  }

  void AddSection(const std::string& title, const Steps& steps) {
    const size_t before = text_.size();
    AddSteps(steps, 2, "");
    if (text_.size() > before) text_.insert(before, "  " + title + "\n");
  }

  /// The stores' own calls that have failed repeatedly, without a success since. Those for a region come first, because
  /// calls to a store as such fail whenever that is down.
  void FollowBackground() {
    from_ = std::max(graph_.phase_began, graph_.end - kRecentNanos);
    until_ = graph_.end;
    is_brief_ = true;
    std::map<std::string, Steps> failing;
    for (const Step& step : graph_.steps) {
      const WorkGraph::Task& task = graph_.tasks.at(step.task);
      if (step.kind != Step::Kind::kCall || step.ended < from_ || task.call || !task.lane.starts_with("node")) continue;
      Steps& calls = failing[fmt::format("{} {} {} {}", task.lane, task.role, step.method(),
                                         FirstAfter(step.text, "region ").value_or(0))];
      if (!IsFailure(step)) calls.clear();
      if (IsFailure(step) && !shown_.contains(IndexOf(&step))) calls.push_back(&step);
    }
    std::vector<Steps> loops;
    for (auto& [key, calls] : failing) {
      if (calls.size() >= 3 && calls.back()->ended + kRecentNanos / 4 >= graph_.end) loops.push_back(std::move(calls));
    }
    std::ranges::stable_sort(loops, std::greater(), [](const Steps& calls) {
      return std::pair(FirstAfter(calls[0]->text, "region ").has_value(), calls.back()->ended - calls[0]->began);
    });
    if (!loops.empty()) text_ += fmt::format("\nBackground work whose calls still fail at the end: {}\n", loops.size());
    for (size_t i = 0; i < std::min(loops.size(), kExpandedMax); ++i) {
      Line(1, NameOf(loops[i][0]->task) + ":");
      AddSteps(loops[i], 2, "");
    }
  }

  Tasks WithChildren(Tasks tasks, int64_t since) const {
    for (const auto& [id, task] : graph_.tasks) {
      if (task.parent != 0 && task.began >= since && tasks.contains(task.parent)) tasks.insert(id);
    }
    return tasks;
  }

  template <class Filter>
  Steps StepsIf(Filter is_wanted) const {
    Steps steps;
    for (const Step& step : graph_.steps) {
      if (step.ended >= from_ && step.began <= until_ && is_wanted(step)) steps.push_back(&step);
    }
    return steps;
  }
  Steps StepsOf(const Tasks& tasks) const {
    return StepsIf(
        [&](const Step& step) { return tasks.contains(step.task) && (step.ended > from_ || step.began == from_); });
  }
  size_t IndexOf(const Step* step) const {
    return step == nullptr ? SIZE_MAX : static_cast<size_t>(step - graph_.steps.data());
  }
  /// The call on whose behalf `task` runs, or null.
  const Step* ServedBy(uint64_t task) const {
    const auto found = graph_.tasks.find(task);
    return found != graph_.tasks.end() && found->second.call ? &graph_.steps[*found->second.call] : nullptr;
  }

  std::string NameOf(uint64_t id) const {
    if (const Step* const call = ServedBy(id)) return NameOf(*call);
    const auto task = graph_.tasks.find(id);
    if (task == graph_.tasks.end()) return "an unknown fiber";
    const std::string& lane = task->second.lane;
    return fmt::format("the fiber \"{}\"{}", task->second.role, lane.empty() ? "" : " of " + lane);
  }
  std::string NameOf(const Step& call) const {
    const WorkGraph::Operation* owner = nullptr;
    for (uint64_t id = call.task; id != 0 && owner == nullptr; id = graph_.tasks.at(id).parent) {
      for (const WorkGraph::Operation& operation : graph_.operations) {
        if (operation.task == id && operation.began <= call.began) owner = &operation;
      }
    }
    return fmt::format("{} of {}", call.method(), owner ? owner->client + " " + owner->text : NameOf(call.task));
  }

  int64_t TimeOf(const Steps& steps) const {
    int64_t total = 0;
    for (const Step* step : steps) total += std::min(step->ended, until_) - std::max(step->began, from_);
    return total;
  }
  int64_t WeightOf(const Steps& steps) const {
    const int64_t each = IsFailure(*steps[0])                  ? kFailureNanos
                         : steps[0]->kind == Step::Kind::kNote ? kFailureNanos / 10
                                                               : 0;
    return TimeOf(steps) + std::ssize(steps) * each;
  }

  void Line(size_t depth, const std::string& text) { text_ += std::string(2 * depth, ' ') + text + "\n"; }

  /// Shows the weightiest groups of equal steps. An error is left out if an answer, or `told`, says the same.
  void AddSteps(const Steps& steps, size_t depth, std::string told) {
    std::map<std::string, Steps> by_key;
    for (const Step* step : steps) by_key[KeyOf(*step)].push_back(step);
    for (const auto& [key, group] : by_key) {
      if (IsFailure(*group[0])) told += "\n" + key;
    }
    std::vector<Steps> groups;
    for (auto& [key, group] : by_key) {
      const Step& last = *group.back();
      const bool is_error = last.kind == Step::Kind::kNote && !last.answer.empty();
      if (!is_error || told.find(key.substr(key.rfind(": ") + 1)) == std::string::npos)
        groups.push_back(std::move(group));
    }
    std::ranges::stable_sort(groups, std::greater(), [&](const Steps& group) { return WeightOf(group); });
    // Calls that succeeded at once explain nothing.
    std::erase_if(groups, [&](const Steps& group) { return WeightOf(group) < kFailureNanos / 10; });
    const size_t count = std::min(groups.size(), is_brief_ ? 2 : depth <= 2 ? kGroupsMax : kExpandedMax);
    size_t calls_left = depth <= 2 && !is_brief_ ? 2 : 1;
    for (size_t i = 0; i < count; ++i) {
      const bool is_call = groups[i][0]->kind == Step::Kind::kCall;
      AddGroup(groups[i], depth, depth < kDepthMax && (!is_call || calls_left > 0));
      if (is_call && calls_left > 0) --calls_left;
    }
    if (groups.size() > count) Line(depth, fmt::format("(less costly kinds of step: {})", groups.size() - count));
  }

  void AddGroup(const Steps& group, size_t depth, bool expands) {
    const Step& last = *group.back();
    for (const Step* step : group) shown_.insert(IndexOf(step));
    std::string what = last.text;
    if (last.kind == Step::Kind::kWait) what = fmt::format("waited in \"{}\"", last.text);
    if (last.kind == Step::Kind::kCall)
      what = fmt::format("{} to store {} -> {}", last.method(), last.store, AnswerText(last));
    Line(depth, fmt::format("{}x {} ({}last at {}, event {})", group.size(), Cut(what),
                            last.kind == Step::Kind::kNote ? "" : Seconds(TimeOf(group)) + " in all, ",
                            Seconds(last.began), last.event));
    if (!expands) return;
    if (last.kind == Step::Kind::kCall) Line(depth + 1, "request: " + Cut(last.text));
    if (!last.frames.empty()) Line(depth + 1, "at" + last.frames);
    if (last.waker != 0) Line(depth + 1, "the wait was ended by " + NameOf(last.waker));
    if (last.kind == Step::Kind::kCall) AddServing(group, depth + 1);
    if (last.answer.find("BUSY") != std::string::npos) AddHolders(last, depth + 1);
  }

  /// What the store made of the calls, and the state of the store, the region and a lock that was in the way.
  void AddServing(const Steps& calls, size_t depth) {
    const Step& last = *calls.back();
    const auto lost = std::ranges::count(calls, WorkGraph::kNever, &Step::arrived);
    if (lost > 0) Line(depth, fmt::format("{} of them never reached store {}", lost, last.store));
    const std::optional<uint64_t> region = FirstAfter(last.text, "region ");
    const TimelineEvent* life = nullptr;
    const TimelineEvent* election = nullptr;
    for (const TimelineEvent& event : timeline_.events) {
      if (event.time_nanos > last.began) break;
      const bool is_life = event.kind == "boot" || event.kind == "crash" || event.kind == "exit";
      if (is_life && event.lane == fmt::format("node{}", last.store)) life = &event;
      if (event.kind == "leader" && region && event.regions == std::vector{*region}) election = &event;
    }
    if (life != nullptr && life->kind != "boot")
      Line(depth, fmt::format("store {} has been down since {}", last.store, Seconds(life->time_nanos)));
    if (election != nullptr && election->lane != fmt::format("node{}", last.store)) {
      Line(depth,
           fmt::format("region {} last elected {}, at {}", *region, election->lane, Seconds(election->time_nanos)));
    }
    if (const std::optional<uint64_t> lock = FirstAfter(last.answer, "lock_version=")) {
      const auto taken = std::ranges::find_if(graph_.steps, [&](const Step& step) {
        return step.kind == Step::Kind::kCall && FirstAfter(step.text, "start_version=") == lock;
      });
      if (taken != graph_.steps.end())
        Line(depth, fmt::format("the lock of start_ts {} is from {}", *lock, NameOf(*taken)));
    }
    if (is_brief_) return;
    std::set<size_t> all;
    for (const Step* call : calls) all.insert(IndexOf(call));
    const Steps inner = StepsIf([&](const Step& step) { return all.contains(IndexOf(ServedBy(step.task))); });
    const size_t before = text_.size();
    AddSteps(inner, depth + 1, KeyOf(last));
    if (text_.size() > before)
      text_.insert(before, fmt::format("{:{}}while store {} served them:\n", "", 2 * depth, last.store));
  }

  /// The requests that a store was serving when it was too busy for `refused`, which is a call or an error.
  void AddHolders(const Step& refused, size_t depth) {
    const Step* const call = refused.kind == Step::Kind::kCall ? &refused : ServedBy(refused.task);
    if (call == nullptr || call->arrived == WorkGraph::kNever) return;
    const int64_t at = call == &refused ? call->arrived : refused.began;
    std::set<size_t> waiting;
    for (const Step* outer = ServedBy(call->task); outer != nullptr; outer = ServedBy(outer->task))
      waiting.insert(IndexOf(outer));
    Steps holders;
    for (const Step& other : graph_.steps) {
      const int64_t left = other.answered == WorkGraph::kNever ? other.ended : other.answered;
      if (&other != call && other.store == call->store && other.arrived <= at && at < left) holders.push_back(&other);
    }
    // Long polls are the oldest, but hold nothing.
    std::ranges::stable_sort(holders, std::greater(), [&](const Step* holder) {
      return std::tuple(waiting.contains(IndexOf(holder)), holder->method() == call->method(), holder->arrived);
    });
    for (size_t i = 0; i < std::min(holders.size(), kExpandedMax); ++i) {
      const Step* const holder = holders[i];
      Line(depth, fmt::format("store {} had been serving {} for {}{}", call->store, NameOf(*holder),
                              Seconds(at - holder->arrived),
                              waiting.contains(IndexOf(holder)) ? ", which waits for this call" : ""));
      if (i > 0 || is_brief_ || waiting.contains(IndexOf(holder)) || !shown_.insert(IndexOf(holder)).second) continue;
      AddSteps(StepsIf([&](const Step& step) { return ServedBy(step.task) == holder; }), depth + 1, "");
    }
  }

  const Timeline& timeline_;
  const WorkGraph& graph_;
  int64_t from_ = 0;  ///< Only steps that overlap the time from here to `until_` are shown.
  int64_t until_ = 0;
  bool is_brief_ = false;  ///< For work that may have nothing to do with the failure.
  std::set<size_t> shown_;
  std::string text_;
};

}  // namespace

std::string FollowStall(const Timeline& timeline, const WorkGraph& graph) {
  return StallFollower(timeline, graph).Text();
}

}  // namespace orrery::faults
