#include "workloads/redis/sequential_model.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

using Told = std::vector<std::optional<int64_t>>;
using Sequential = SequentialStep::Kind;

SequentialStep Answered(Sequential kind, std::vector<size_t> keys, uint32_t after, Told reply, int64_t number = 0) {
  return {.kind = kind, .keys = std::move(keys), .number = number, .after = after, .answered = true, .reply = reply};
}

TEST_CASE("Sequential Redis: two scripts cannot each miss the other's write") {
  std::vector steps{Answered(Sequential::kPass, {0, 1}, 0, {std::nullopt}, 100),
                    Answered(Sequential::kPass, {1, 0}, 0, {100}, 200)};
  steps[0].time_us = steps[1].time_us = 5000;
  CHECK(JudgeSequential(steps, true).empty());
  steps[1].reply = {std::nullopt};
  CHECK(JudgeSequential(steps, false).find("1. pass 1,0 = 200") != std::string::npos);
}

TEST_CASE("Sequential Redis: an expired key does not return") {
  std::vector steps{Answered(Sequential::kSet, {0}, 0, {}, 100), Answered(Sequential::kRenew, {0}, 1, {1}),
                    Answered(Sequential::kRead, {0}, 1, {100}), Answered(Sequential::kRead, {0}, 7, {100})};
  steps[0].expires_ms = 10;
  CHECK(JudgeSequential(steps, true).empty());
  steps[2].reply = {std::nullopt};
  CHECK(!JudgeSequential(steps, false).empty());
}

TEST_CASE("Sequential Redis: a key expires at its time") {
  for (const uint64_t now_ms : {9, 10}) {
    for (const bool exists : {false, true}) {
      std::vector steps{Answered(Sequential::kSet, {0}, 0, {}, 100),
                        Answered(Sequential::kPass, {0, 1}, 1, exists ? Told{100} : Told{std::nullopt}, 200)};
      steps[0].expires_ms = 10;
      steps[1].time_us = now_ms * 1000;
      CHECK(JudgeSequential(steps, false).empty() == (exists == (now_ms < 10)));
    }
  }
}

TEST_CASE("Sequential Redis: the writers of a key are told rising times, and publish in their order") {
  std::vector steps{Answered(Sequential::kPass, {0, 0}, 0, {std::nullopt}, 100),
                    Answered(Sequential::kPass, {0, 0}, 0, {100}, 200)};
  const auto holds = [&](uint64_t second_us, size_t second_message, bool exact) {
    steps[0].time_us = 5001;
    steps[0].message = 1;
    steps[1].time_us = second_us;
    steps[1].message = second_message;
    return JudgeSequential(steps, exact).empty();
  };
  CHECK(holds(5002, 2, true));
  CHECK(!holds(5001, 2, true));
  CHECK(!holds(5002, 0, true));
  CHECK(holds(5001, 0, false));
  CHECK(!holds(4999, 2, false));
}

TEST_CASE("Sequential Redis: a step without a reply takes effect once or never") {
  for (const int64_t reached : {1, 2, 3}) {
    const std::vector<SequentialStep> steps{{.kind = Sequential::kIncrement, .keys = {0}},
                                            Answered(Sequential::kIncrement, {0}, 0, {reached})};
    CHECK(JudgeSequential(steps, true).empty() == (reached < 3));
  }
}

}  // namespace
}  // namespace orrery
