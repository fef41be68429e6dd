#include "faults/explain/work_graph.h"

#include <algorithm>
#include <utility>

#include "faults/explain/timeline.h"
#include "runtime/base/parse_digits.h"

namespace orrery::faults {
namespace {

using Step = WorkGraph::Step;

uint64_t TakeNumber(std::string_view& text) {
  return ParseDigits<uint64_t>(TakeWord(text)).value_or(0);
}

class WorkParser {
 public:
  void Add(const TraceLine& line) {
    event_ = line.event == 0 ? event_ : line.event;
    now_ = line.time_nanos;
    // The end of the run ends all waits, and only then does the trace show those that were under way.
    if (line.kind == "work" && (!is_over_ || line.text.starts_with("wait "))) AddWork(line.text);
    if (is_over_ || line.kind == "work") return;
    graph_.end = now_;
    is_over_ = line.kind == "violation" || line.kind == "verdict";
    if (line.kind == "phase") graph_.phase_began = now_;
    if (line.kind == "crash" || line.kind == "exit") EndCallsOf(LaneOf(line.actor));
    if (line.kind == "stream") stream_ = line.actor;
    if (line.kind == "log") AddLog(LaneOf(line.actor), line.text);
    if (line.kind == "begin")
      graph_.operations.push_back({std::string(line.actor), AsciiOnly(line.text), running_, now_});
    if (line.kind != "client") return;
    const auto own =
        std::find_if(graph_.operations.rbegin(), graph_.operations.rend(),
                     [&](const WorkGraph::Operation& operation) { return operation.client == line.actor; });
    if (own == graph_.operations.rend()) return;
    own->ended = now_;
    own->acknowledged = line.text.ends_with(": acknowledged");
  }

  WorkGraph Finish() {
    for (Step& step : graph_.steps) step.ended = std::min(step.ended, graph_.end);
    return std::move(graph_);
  }

 private:
  Step& AddStep(Step::Kind kind, uint64_t task, std::string_view text) {
    graph_.tasks.try_emplace(task);
    return graph_.steps.emplace_back(
        Step{.kind = kind, .task = task, .began = now_, .ended = now_, .event = event_, .text = AsciiOnly(text)});
  }

  /// A process that has ended waits for no answer.
  void EndCallsOf(const std::string& lane) {
    for (Step& step : graph_.steps) {
      if (step.ended == WorkGraph::kNever && graph_.tasks[step.task].lane == lane) step.ended = now_;
    }
  }

  Step* CallWithId(uint64_t id) { return calls_.contains(id) ? &graph_.steps[calls_[id]] : nullptr; }

  void AddWork(std::string_view text) {
    const std::string_view verb = TakeWord(text);
    const uint64_t number = TakeNumber(text);
    if (verb == "run") {
      graph_.tasks[running_ = number].last_active = now_;
    } else if (verb == "spawn") {
      // A parent has the lower number, so that no line can make a cycle.
      if (number > running_)
        graph_.tasks[number] = {running_, graph_.tasks[running_].call, std::string(text), "", now_};
    } else if (verb == "call" && unsent_) {
      calls_[number] = *std::exchange(unsent_, std::nullopt);
    } else if (verb == "serve") {
      const uint64_t id = TakeNumber(text);
      graph_.tasks[running_ = number] = {.role = "a request", .began = now_};
      // The caller too has the lower number.
      if (Step* const call = CallWithId(id); call != nullptr && call->task < number) {
        graph_.tasks[number].call = calls_[id];
        call->arrived = std::min(call->arrived, now_);
      }
    } else if (verb == "answer") {
      if (Step* const call = CallWithId(number)) call->answered = std::min(call->answered, now_);
    } else if (verb == "reads") {
      graph_.streams[stream_].insert(number);
    } else if (verb == "error") {
      AddStep(Step::Kind::kNote, number, "met the error " + std::string(text)).answer = AsciiOnly(text);
    } else if (verb == "wait") {
      AddWait(number, text);
    }
  }

  /// The wait for a task's own call is no step of its own, but says where the call was made.
  void AddWait(uint64_t task, std::string_view text) {
    const int64_t began = now_ - static_cast<int64_t>(TakeNumber(text));
    const uint64_t waker = TakeNumber(text);
    const size_t mark = std::min(text.rfind(" @"), text.size());
    const std::string_view frames = text.substr(std::min(mark + 2, text.size()));
    graph_.tasks[task].last_active = now_;
    if (const auto own = last_call_.find(task); own != last_call_.end() && text.starts_with("future ")) {
      Step& call = graph_.steps[own->second];
      if (call.answer.empty()) return void(call.frames = frames);
    }
    Step& wait = AddStep(Step::Kind::kWait, task, text.substr(0, mark));
    wait.began = began;
    wait.waker = waker;
    wait.frames = frames;
  }

  void AddLog(const std::string& lane, std::string_view text) {
    if (running_ != 0) graph_.tasks[running_].lane = lane;
    unsent_.reset();
    if (TakePrefix(text, "debug client: send ")) {
      unsent_ = last_call_[running_] = graph_.steps.size();
      open_[lane + std::string(text)].push_back(*unsent_);
      Step& call = AddStep(Step::Kind::kCall, running_, text);
      call.ended = WorkGraph::kNever;
      if (const std::vector<uint64_t> stores = NumbersAfter(text, "store "); !stores.empty()) call.store = stores[0];
    } else if (TakePrefix(text, "debug client: done ")) {
      EndCall(lane, text);
    } else if (const size_t again = text.find(" is sent again ");
               again != std::string_view::npos && TakePrefix(text, "debug client: ")) {
      AddStep(Step::Kind::kNote, running_, text.substr(0, text.find(": ")));
    } else if (TakePrefix(text, "debug redis client: ") && text.ends_with(" -> no reply")) {
      AddStep(Step::Kind::kNote, running_, "Redis command " + std::string(text));
    }
  }

  /// Equal requests of one process end in the order of sending, unless the running task has sent one of them.
  void EndCall(const std::string& lane, std::string_view text) {
    // A key may hold an arrow too.
    for (size_t arrow = text.find(" -> "); arrow != std::string_view::npos; arrow = text.find(" -> ", arrow + 1)) {
      const auto open = open_.find(lane + std::string(text.substr(0, arrow)));
      if (open == open_.end()) continue;
      std::vector<size_t>& calls = open->second;
      auto own = std::ranges::find_if(calls, [&](size_t call) { return graph_.steps[call].task == running_; });
      if (own == calls.end()) own = calls.begin();
      graph_.steps[*own].ended = now_;
      graph_.steps[*own].answer = AsciiOnly(text.substr(arrow + 4));
      calls.erase(own);
      if (calls.empty()) open_.erase(open);
      return;
    }
  }

  WorkGraph graph_;
  int64_t now_ = 0;
  uint64_t event_ = 0;
  uint64_t running_ = 0;
  bool is_over_ = false;
  std::string stream_;                               ///< The stream that received data most recently.
  std::optional<size_t> unsent_;                     ///< The call that the last line of a log has announced.
  std::map<uint64_t, size_t> calls_;                 ///< By id.
  std::map<uint64_t, size_t> last_call_;             ///< By task.
  std::map<std::string, std::vector<size_t>> open_;  ///< The unanswered calls, by lane and request.
};

}  // namespace

WorkGraph ParseWork(std::string_view trace) {
  WorkParser parser;
  ForEachTraceLine(trace, [&](const TraceLine& line) { parser.Add(line); });
  return parser.Finish();
}

}  // namespace orrery::faults
