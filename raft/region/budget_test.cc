#include "raft/region/budget.h"

#include <doctest/doctest.h>

#include <optional>

using namespace orrery;

TEST_CASE("Budget: shares add up, and what one used ends with it") {
  Budget budget;
  BudgetShare one(budget);
  std::optional<BudgetShare> two;
  two.emplace(budget);
  one.Set(100);
  two->Set(50);
  one.Set(30);
  CHECK(budget.used() == 80);
  two.reset();
  CHECK(budget.used() == 30);
}
