#include <doctest/doctest.h>

#include "workloads/redis/invariants/board_law.h"
#include "workloads/redis/invariants/lock_law.h"
#include "workloads/redis/invariants/queue_law.h"
#include "workloads/redis/invariants/shelf_law.h"

namespace orrery {
namespace {

using Fate = QueueLaw::Fate;

TEST_CASE("Locks: one after the other is right, two at a time is not") {
  LockLaw law;
  law.Held(1, 1, 100, 200);
  law.Held(1, 2, 200, 300);
  law.Held(2, 3, 150, 250);
  CHECK(law.Judge().empty());
  law.Held(1, 3, 299, 400);
  CHECK(law.Judge() == "client 3 acquired lock 1 at 299 ms, while client 2 held it from 200 to 300");
}

TEST_CASE("Locks: a denial needs a holder, or a claim with an unknown outcome") {
  LockLaw law;
  const LockLaw::Claim held = law.Asked(1, 100);
  law.Granted(held, 1000);
  law.Denied(law.Asked(1, 100), 1099);
  CHECK(law.JudgeDenials().empty());
  law.Released(held);
  law.Failed(law.Asked(1, 100));
  law.Denied(law.Asked(1, 100), 1050);
  CHECK(law.JudgeDenials() == "lock 1 was refused at 1050 ms, when nobody held it");
  law.Asked(1, 100);
  CHECK(law.JudgeDenials().empty());
  law.Denied(law.Asked(1, 100), 1150);
  CHECK_FALSE(law.JudgeDenials().empty());
}

TEST_CASE("Boards: scores rise, the best comes first, and nobody is forgotten") {
  const auto judge = [](const std::vector<std::pair<uint32_t, uint64_t>>& players, uint64_t count) {
    BoardLaw law;
    law.Tried(0, 1, 10);
    law.Tried(0, 1, 30);
    law.Tried(0, 2, 20);
    law.Acknowledged(0, 1, 10);
    law.Acknowledged(0, 2, 20);
    law.Seen(0, law.Reached(0), players, count);
    return law.Judge();
  };
  CHECK(judge({{2, 20}, {1, 10}}, 2).empty());
  CHECK(judge({{1, 30}, {2, 20}}, 2).empty());
  CHECK(judge({{2, 20}, {1, 10}}, 3) == "board 0 has 3 players, but lists 2");
  CHECK(judge({{1, 10}, {2, 20}}, 2) == "board 0 ranks player 2 below a player with a lower score");
  CHECK(judge({{1, 30}, {2, 20}, {1, 10}}, 3) == "board 0 lists player 1 twice");
  CHECK(judge({{1, 40}, {2, 20}}, 2) == "board 0 lists player 1 with score 40, which no client submitted");
  CHECK(judge({{1, 10}}, 1) ==
        "board 0 does not list player 2 with score 20 or higher, although that score was acknowledged or seen");
}

TEST_CASE("Boards: a score that was seen stays, and one that was refused is never seen") {
  BoardLaw law;
  law.Tried(0, 1, 10);
  law.Seen(0, law.Reached(0), {{1, 10}}, 1);
  REQUIRE(law.Judge().empty());
  BoardLaw refused = law;
  refused.Refused(0, 1, 10);
  CHECK(refused.Judge() == "board 0 listed the score 10, which was refused");
  law.Seen(0, law.Reached(0), {}, 0);
  CHECK(law.Judge().starts_with("board 0 does not list player 1"));
}

/// Elements 1 to 4 of client 7 are in; 5 may be, 6 is not.
QueueLaw Filled() {
  QueueLaw law;
  for (uint64_t element = 1; element <= 4; ++element) law.Put(0, 7, element, Fate::kIn);
  law.Put(0, 7, 5, Fate::kUnknown);
  law.Put(0, 7, 6, Fate::kNot);
  return law;
}

TEST_CASE("Queues: all comes out once, in order, or is left") {
  QueueLaw law = Filled();
  law.Taken(0, 1, 1, law.Now());
  law.Taken(0, 2, 2, law.Now());
  law.Left(0, {5, 3, 4});
  CHECK(law.Judge().kind.empty());
}

TEST_CASE("Queues: nothing is called lost before somebody has looked") {
  CHECK(Filled().Judge().kind.empty());
}

TEST_CASE("Queues: what is lost, comes twice, from nowhere or too early is told") {
  const auto judge = [](auto&& story) {
    QueueLaw law = Filled();
    story(law);
    return law.Judge().kind;
  };
  CHECK(judge([](QueueLaw& law) { law.Left(0, {1, 2, 4}); }) == "lost");
  CHECK(judge([](QueueLaw& law) {
          law.Left(0, {1, 2, 4});
          law.PerhapsTaken(0);
        }).empty());
  CHECK(judge([](QueueLaw& law) {
          law.Taken(0, 1, 1, law.Now());
          law.Left(0, {1, 2, 3, 4});
        }) == "twice");
  CHECK(judge([](QueueLaw& law) { law.Left(0, {1, 2, 3, 4, 6}); }) == "garbage");
  CHECK(judge([](QueueLaw& law) { law.Left(0, {1, 3, 2, 4}); }) == "order");
}

TEST_CASE("Queues: a pop passes over no element, unless another pop may have taken it") {
  QueueLaw law = Filled();
  const uint64_t early = law.Now();
  SUBCASE("found nothing") {
    law.FoundEmpty(0, law.Now());
    law.Taken(0, 1, 1, law.Now());
    CHECK(law.Judge().kind == "skipped");
  }
  SUBCASE("took a later one") {
    law.Taken(0, 2, 2, law.Now());
    QueueLaw concurrent = law;
    concurrent.Taken(0, 1, 1, early);
    CHECK(concurrent.Judge().kind.empty());
    law.Taken(0, 1, 1, law.Now());
    CHECK(law.Judge().kind == "skipped");
  }
}

RedisAnswer Number(int64_t number) {
  return {.kind = RedisAnswer::Kind::kNumber, .number = number};
}

TEST_CASE("Shelves: the journal tells the order, and all answers have to fit it") {
  // 1 and 5 are acknowledged, 2 is never answered, 3 is refused, 4 reads.
  const auto judge = [](const std::vector<uint64_t>& journal, int64_t read, int64_t last) {
    ShelfLaw law;
    const RedisCommands append = {{"APPEND", "key", "x"}};
    law.Asked(1, append, true);
    law.Answered(1, {Number(1)});
    law.Asked(2, append, true);
    law.Asked(3, append, true);
    law.Refused(3);
    law.Asked(4, {RedisWords{"STRLEN", "key"}}, false);
    law.Answered(4, {Number(read)});
    law.Asked(5, append, true);
    law.Answered(5, {Number(last)});
    law.Ended(journal);
    return law.Judge().kind;
  };
  CHECK(judge({1, 5}, 1, 2).empty());
  CHECK(judge({1, 2, 5}, 2, 3).empty());
  CHECK(judge({1, 5, 2}, 1, 2).empty());
  CHECK(judge({1, 5, 3}, 1, 2) == "garbage");
  CHECK(judge({1, 5, 2, 2}, 1, 2) == "twice");
  CHECK(judge({1}, 1, 2) == "lost");
  CHECK(judge({5, 1}, 1, 2) == "order");
  CHECK(judge({1, 5}, 1, 3) == "answer");
  CHECK(judge({1, 5}, 0, 2) == "read");
  CHECK(judge({1, 5}, 2, 2) == "read");
}

TEST_CASE("Pipelines: what was refused has no effect, and behind an unknown outcome nothing is known") {
  const RedisCommands twice(2, {"INCRBY", "key", "1"});
  const RedisAnswer refused{.kind = RedisAnswer::Kind::kError, .text = "TRYAGAIN later"};
  const RedisAnswer unknown{.kind = RedisAnswer::Kind::kError, .text = "UNKNOWN outcome"};
  CHECK(JudgePipeline(twice, {Number(1), Number(2)}).empty());
  CHECK(JudgePipeline(twice, {unknown, Number(2)}).empty());
  CHECK(JudgePipeline(twice, {refused, Number(1)}).empty());
  CHECK(JudgePipeline(twice, {refused, Number(2)}) == "INCRBY key 1 returned 2, expected 1");
}

}  // namespace
}  // namespace orrery
