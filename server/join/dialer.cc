#include "server/join/dialer.h"

#include <fmt/core.h>

#include <algorithm>

#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"
#include "runtime/runtime.h"

namespace orrery::joining {

std::vector<Result<Greeting>> GreetAll(Runtime& runtime, Dialer& dialer, const std::vector<std::string>& addresses,
                                       Deadline deadline, Duration grace) {
  std::vector<Result<Greeting>> greetings(addresses.size(), Status(StatusCode::kUnavailable, "no answer"));
  Condition changed("greetings");
  size_t ended = 0;
  bool has_store = false;
  std::vector<Task> calls;
  for (size_t i = 0; i < addresses.size(); ++i) {
    calls.push_back(runtime.domain.Spawn({"greet", i}, [&, i] {
      greetings[i] = dialer.Greet(addresses[i], deadline);
      ++ended;
      has_store = has_store || (greetings[i].ok() && !greetings[i]->is_blank());
      changed.NotifyAll();
    }));
  }
  changed.Await([&] { return has_store || ended == addresses.size(); });
  const Deadline soon = Deadline::After(runtime.clock.Now(), grace);
  static_cast<void>(changed.AwaitUntil(soon, [&] { return ended == addresses.size(); }));
  calls.clear();
  return greetings;
}

Result<ClusterId> CommonCluster(const std::vector<std::string>& addresses,
                                const std::vector<Result<Greeting>>& greetings) {
  ClusterId cluster;
  std::string first;
  for (size_t i = 0; i < addresses.size(); ++i) {
    if (!greetings[i].ok() || greetings[i]->is_blank()) continue;
    if (!cluster.valid()) {
      cluster = greetings[i]->cluster;
      first = addresses[i];
    }
    if (greetings[i]->cluster == cluster) continue;
    return Status(StatusCode::kWrongTarget,
                  fmt::format("{} is of cluster {}, and {} of cluster {}: name the stores of one cluster only", first,
                              cluster.value(), addresses[i], greetings[i]->cluster.value()));
  }
  return cluster;
}

std::string DescribeAbsentees(const std::vector<std::string>& addresses,
                              const std::vector<Result<Greeting>>& greetings) {
  std::string text;
  for (size_t i = 0; i < addresses.size(); ++i) {
    if (!greetings[i].ok()) {
      text += fmt::format("; {}: {}", addresses[i], greetings[i].status().message());
    } else if (greetings[i]->is_blank()) {
      text += fmt::format("; {}: it is blank, and waits for `orrery ctl init` or for its cluster", addresses[i]);
    }
  }
  return text;
}

bool IsAnyRefused(const std::vector<Result<Greeting>>& greetings) {
  return std::ranges::any_of(greetings, [](const auto& each) { return each.code() == StatusCode::kWrongTarget; });
}

}  // namespace orrery::joining
