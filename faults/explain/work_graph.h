#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace orrery::faults {

/// Who started, called and waited for whom in a run, up to its first violation or its verdict. It is read from a trace
/// with --debug and --fibers (work_tracer.h). Times are virtual nanoseconds, and task 0 is nobody.
struct WorkGraph {
  static constexpr int64_t kNever = INT64_MAX;

  /// A fiber, or the serving of one call.
  struct Task {
    uint64_t parent = 0;         ///< Who started the fiber.
    std::optional<size_t> call;  ///< The step that it serves, or that an ancestor serves.
    std::string role;
    std::string lane;  ///< Empty until it has logged something.
    int64_t began = 0;
    int64_t last_active = 0;
  };
  /// One thing that a task did.
  struct Step {
    enum class Kind : uint8_t { kCall, kWait, kNote };
    Kind kind = Kind::kNote;
    uint64_t task = 0;
    int64_t began = 0;
    int64_t ended = 0;
    uint64_t event = 0;  ///< The number of the event during which a call began, or another step ended.
    std::string text;    ///< A call's request, a wait's name, or a note's sentence.
    std::string frames;  ///< Where it waited, if that took long.
    uint64_t waker = 0;
    std::string answer;  ///< Empty if the call had none by the end.
    uint64_t store = 0;
    int64_t arrived = kNever;
    int64_t answered = kNever;  ///< When the store answered, which the caller may never have learnt.

    std::string_view method() const { return std::string_view(text).substr(0, text.find(" store ")); }
  };
  struct Operation {
    std::string client;
    std::string text;
    uint64_t task = 0;
    int64_t began = 0;
    int64_t ended = kNever;
    bool acknowledged = false;
  };

  std::map<uint64_t, Task> tasks;
  std::vector<Step> steps;
  std::vector<Operation> operations;                  ///< In the order in which they began.
  std::map<std::string, std::set<uint64_t>> streams;  ///< The tasks that read either end of each stream.
  int64_t phase_began = 0;                            ///< When the run's last phase began.
  int64_t end = 0;
};

/// Skips malformed lines.
WorkGraph ParseWork(std::string_view trace);

}  // namespace orrery::faults
