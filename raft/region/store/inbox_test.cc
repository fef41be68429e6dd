#include "raft/region/store/inbox.h"

#include <doctest/doctest.h>

using namespace orrery;

TEST_CASE("Inbox: what does not fit is dropped, what was taken makes room") {
  Inbox inbox(10);
  CHECK(inbox.TryPut("123456"));
  CHECK_FALSE(inbox.TryPut("12345"));
  CHECK(inbox.TryPut("1234"));
  CHECK_FALSE(inbox.TryPut("1"));
  CHECK(inbox.Take(100) == std::vector<Bytes>{"123456", "1234"});
  CHECK(inbox.empty());
  CHECK(inbox.TryPut("1234567890"));
}

TEST_CASE("Inbox: what is taken at a time is bounded, but never nothing") {
  Inbox inbox(100);
  for (const char* message : {"1234567", "12", "3", "4"}) CHECK(inbox.TryPut(message));
  CHECK(inbox.Take(5) == std::vector<Bytes>{"1234567"});
  CHECK(inbox.Take(3) == std::vector<Bytes>{"12", "3"});
  CHECK_FALSE(inbox.empty());
  CHECK(inbox.Take(0) == std::vector<Bytes>{"4"});
  CHECK(inbox.Take(1).empty());
}

TEST_CASE("Inbox: a message larger than the whole is taken when nothing waits") {
  Inbox inbox(4);
  CHECK(inbox.TryPut("123456"));
  CHECK_FALSE(inbox.TryPut("1"));
  CHECK(inbox.Take(1).size() == 1);
  CHECK(inbox.TryPut("1"));
  CHECK_FALSE(inbox.TryPut("123456"));
}
