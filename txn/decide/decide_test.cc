#include <doctest/doctest.h>

#include <vector>

#include "txn/testing/one_key.h"

// What commands do to one key, as tables: a command and what must come of it. The cases behind "late", "lost" and
// "async commit" are those in which an exhaustive search broke weaker rules.

namespace orrery {
namespace {

struct Line {
  std::string command;
  std::string outcome;
};

void Check(const std::vector<Line>& lines) {
  testing::OneKey key;
  for (const Line& line : lines) {
    CAPTURE(line.command);
    CHECK(key.Do(line.command) == line.outcome);
  }
}

TEST_CASE("Decide: a put is seen from its commit on; its lock stands in the way of later readers") {
  Check({{"prewrite 10 put=a", "locked"},
         {"read 9", "nothing"},
         {"read 11", "locked by 10"},
         {"read newest", "nothing"},
         {"commit 10 15", "committed at 15"},
         {"read 14", "nothing"},
         {"read 15", "a"},
         {"prewrite 20 delete", "locked"},
         {"read 19", "a"},
         {"commit 20 25", "committed at 25"},
         {"read 24", "a"},
         {"read newest", "nothing"}});
}

TEST_CASE("Decide: a fair lock is granted as of a conflicting commit") {
  Check({{"prewrite 10 put=a", "locked"},
         {"lock 5 6 fair", "locked by 10"},
         {"commit 10 15", "committed at 15"},
         {"lock 5 6", "conflict with 15"},
         {"lock 5 6 fair insert", "conflict with 15"},
         {"lock 5 6 fair", "locked as of 15, reads a"},
         {"lock 5 6 fair", "locked as of 15, reads a"},
         {"unlock 5 6", "nothing"},
         {"prewrite 5 for=6 relies=lock as-of=6", "pessimistic lock lost"},
         {"prewrite 5 for=6 relies=lock as-of=15 delete", "locked"},
         {"commit 5 14", "too early, at least 15+"},
         {"commit 5 20", "committed at 20"},
         {"lock 5 6 fair", "conflict with 20"},
         {"lock 7 8 fair if-exists", "conflict with 20"},
         {"lock 7 8 fair insert", "locked as of 20, reads nothing"},
         {"rollback 7", "rolled back"},
         {"lock 7 8 fair", "is rolled back"},
         {"lock 30 30 fair", "locked, reads nothing"}});
}

TEST_CASE("Decide: a lock committed below a newer put hides no version") {
  Check({{"one-phase 5 5", "committed at 5+"},
         {"one-phase 20 20", "committed at 20+"},
         {"prewrite 10 lock relies=others", "locked"},
         {"commit 10 15", "committed at 15"},
         {"read 16", "v5"},
         {"read 21", "v20"}});
}

TEST_CASE("Decide: only the primary's own ordinary lock is passed by a reader of the newest state") {
  Check({{"prewrite 10 primary=other", "locked"}, {"read newest", "locked by 10"}});
  Check({{"prewrite 10 async=0", "locked async, at least 10+"}, {"read newest", "locked by 10"}});
  Check({{"prewrite 10 lock", "locked"}, {"read 20", "nothing"}});
  Check({{"lock 10 12", "locked, reads nothing"}, {"read 20", "nothing"}});
}

TEST_CASE("Decide: conflicts of optimistic transactions") {
  Check({{"prewrite 10", "locked"},
         {"prewrite 12", "locked by 10"},
         {"commit 10 15", "committed at 15"},
         {"prewrite 12", "conflict with 15"},
         {"prewrite 15", "locked"},
         {"commit 15 16", "committed at 16"},
         {"prewrite 17 lock", "locked"},
         {"commit 17 18", "committed at 18"},
         {"prewrite 16", "conflict with 18"},
         {"read 20", "v15"}});
}

TEST_CASE("Decide: an insert needs a key without a value") {
  Check({{"prewrite 10 insert", "locked"},
         {"commit 10 11", "committed at 11"},
         {"prewrite 20 insert", "exists"},
         {"prewrite 20 missing", "exists"},
         {"prewrite 20 delete", "locked"},
         {"commit 20 21", "committed at 21"},
         {"prewrite 30 missing", "checked"},
         {"prewrite 30 insert", "locked"}});
}

TEST_CASE("Decide: every request may come twice, or after its transaction's end") {
  Check({{"prewrite 10", "locked"},
         {"prewrite 10", "was locked"},
         {"commit 10 15", "committed at 15"},
         {"prewrite 10", "is committed at 15"},
         {"one-phase 10 30", "is committed at 15"},
         {"commit 10 16", "is committed at 15"},
         {"rollback 10", "is committed at 15"},
         {"lock 10 20", "conflict with 15"},
         {"check 10 now=99", "committed at 15"}});
  Check({{"prewrite 10", "locked"},
         {"rollback 10", "rolled back"},
         {"rollback 10", "rolled back"},
         {"prewrite 10", "is rolled back"},
         {"lock 10 20", "is rolled back"},
         {"commit 10 15", "no lock"},
         {"check 10 now=99", "rolled back"}});
}

TEST_CASE("Decide, late requests: a rollback stays, also where no lock was") {
  Check({{"rollback 10", "rolled back"}, {"prewrite 10", "is rolled back"}});
  Check({{"check 10 now=11 create", "rolled back, was missing"}, {"prewrite 10", "is rolled back"}});
  Check({{"secondary 10", "rolled back, was missing"}, {"prewrite 10", "is rolled back"}});
  // Who meets the lock of an ordinary secondary asks the primary.
  Check({{"prewrite 10 primary=other", "locked"}, {"rollback 10", "rolled back"}, {"prewrite 10", "locked"}});
  Check({{"prewrite 10 primary=other async=0", "locked async, at least 10+"},
         {"rollback 10", "rolled back"},
         {"prewrite 10", "is rolled back"}});
}

TEST_CASE("Decide, late requests: one record holds a commit and the rollback of who began then") {
  Check({{"prewrite 10 put=a", "locked"},
         {"rollback 15", "rolled back"},
         {"commit 10 15", "committed at 15"},
         {"read 15", "a"},
         {"prewrite 15", "is rolled back"}});
  Check({{"prewrite 10 put=a", "locked"},
         {"commit 10 15", "committed at 15"},
         {"rollback 15", "rolled back"},
         {"read 15", "a"},
         {"commit 10 15", "is committed at 15"},
         {"prewrite 15", "is rolled back"}});
}

TEST_CASE("Decide: only its primary tells a transaction's fate") {
  Check({{"prewrite 10 primary=other", "locked"},
         {"check 10 now=99", "not primary"},
         {"commit 10 15", "committed at 15"}});
  Check({{"check 10 now=11", "unknown"}, {"prewrite 10", "locked"}});
}

TEST_CASE("Decide: a lock that lives is pushed above its reader, one that does not is rolled back") {
  Check({{"prewrite 10 min=11", "locked"}, {"check 10 now=15", "locked, at least 11"}});
  Check({{"prewrite 10 min=11", "locked"},
         {"check 10 now=12 caller=14", "locked, at least 14+, pushed"},
         {"read 14", "nothing"},
         {"commit 10 14", "too early, at least 14+"},
         {"commit 10 15", "committed at 15"}});
  // Its client would not understand that its commit is too early. Who reads the newest state may pass it all the same.
  Check({{"prewrite 10", "locked"},
         {"check 10 now=12 caller=14", "locked"},
         {"check 10 now=12 caller=newest", "locked, pushed"},
         {"commit 10 13", "committed at 13"}});
  Check({{"prewrite 10 min=11", "locked"},
         {"heartbeat 10 20", "lives 20 ms"},
         {"heartbeat 10 3", "lives 20 ms"},
         {"check 10 now=16", "locked, at least 11"},
         {"check 10 now=31", "rolled back, expired"},
         {"heartbeat 10 20", "no lock"},
         {"commit 10 32", "no lock"}});
}

TEST_CASE("Decide, async commit: the least timestamp is above reads, records and what the client asks") {
  Check({{"prewrite 10 async=0", "locked async, at least 10+"}});
  Check({{"prewrite 10 async=20", "locked async, at least 20+"},
         {"prewrite 10 async=30", "was locked async, at least 20+"},
         {"read 20", "nothing"},
         {"read 21", "locked by 10"},
         {"commit 10 20", "too early, at least 20+"},
         {"commit 10 21", "committed at 21"}});
  Check({{"prewrite 10 min=15 async=12", "locked async, at least 15"}});
  Check({{"rollback 30", "rolled back"}, {"prewrite 10 async=12", "locked async, at least 30+"}});
  Check({{"rollback 30", "rolled back"},
         {"one-phase 10 12", "committed at 30+"},
         {"one-phase 10 40", "is committed at 30+"}});
}

TEST_CASE("Decide, async commit: nobody pushes or expires it alone, unless a key fell back") {
  Check({{"prewrite 10 async=0", "locked async, at least 10+"},
         {"check 10 now=99 caller=50", "locked async, at least 10+"},
         {"secondary 10", "locked async, at least 10+"},
         {"check 10 now=99 force", "rolled back, expired"}});
  // A pessimistic lock was not prewritten: it never will be.
  Check({{"lock 10 12", "locked, reads nothing"},
         {"secondary 10", "rolled back, was missing"},
         {"prewrite 10 for=12 relies=lock", "is rolled back"}});
}

TEST_CASE("Decide: pessimistic locks are taken as of a time, and again") {
  Check({{"prewrite 10 put=a", "locked"},
         {"commit 10 15", "committed at 15"},
         {"lock 12 14", "conflict with 15"},
         {"lock 16 14", "conflict with 15"},  // As of a time before its start.
         {"lock 12 16", "locked, reads a"},
         {"lock 13 17", "locked by 12"},
         {"lock 12 16", "locked, reads a"},
         {"lock 12 18 insert", "exists"},
         {"unlock 12 15", "nothing"},
         {"unlock 12 16", "unlocked"},
         {"lock 13 17", "locked, reads a"},
         {"prewrite 13 for=17 relies=lock", "locked"},
         {"lock 13 18", "bad request"},
         {"unlock 13 18", "nothing"},
         {"commit 13 17", "too early, at least 17+"},
         {"commit 13 19", "committed at 19"}});
}

TEST_CASE("Decide, lost locks: a prewrite without its lock passes only if nobody committed since it read") {
  const std::vector<Line> lost = {{"lock 10 12", "locked, reads nothing"}, {"unlock 10 12", "unlocked"}};
  const auto after = [&](std::vector<Line> more) {
    std::vector<Line> lines = lost;
    lines.insert(lines.end(), more.begin(), more.end());
    Check(lines);
  };
  after({{"prewrite 10 for=12 relies=lock", "locked"}});
  after({{"prewrite 13", "locked"},
         {"prewrite 10 for=20 relies=lock", "pessimistic lock lost"},
         {"commit 13 14", "committed at 14"},
         {"prewrite 10 for=20 relies=lock", "pessimistic lock lost"},
         {"prewrite 10 for=20 relies=lock as-of=12", "pessimistic lock lost"}});
  // Committed before the answer that it relies on was given.
  Check({{"prewrite 11", "locked"},
         {"commit 11 12", "committed at 12"},
         {"lock 10 13", "locked, reads v11"},
         {"unlock 10 13", "unlocked"},
         {"prewrite 10 for=20 relies=lock as-of=13", "locked"}});
}

TEST_CASE("Decide, lost locks: a lock taken anew is not the one that the client relies on") {
  Check({{"lock 10 12", "locked, reads nothing"},
         {"unlock 10 12", "unlocked"},
         {"prewrite 13", "locked"},
         {"commit 13 14", "committed at 14"},
         {"lock 10 15", "locked, reads v13"},
         {"prewrite 10 for=15 relies=lock as-of=12", "pessimistic lock lost"},
         {"prewrite 10 for=15 relies=lock as-of=15", "locked"}});
}

TEST_CASE("Decide: an expired pessimistic lock goes without a record if that is all that was met") {
  Check({{"lock 10 12", "locked, reads nothing"},
         {"check 10 now=30 pessimistic", "rolled back, pessimistic lock expired"},
         {"lock 10 31", "locked, reads nothing"},
         {"check 10 now=60", "rolled back, expired"},
         {"lock 10 61", "is rolled back"}});
  Check({{"check 10 now=30 pessimistic create", "rolled back, nothing there"}, {"prewrite 10", "locked"}});
}

TEST_CASE("Decide: what readers pushed on a pessimistic lock stays when it is prewritten") {
  Check({{"lock 10 12", "locked, reads nothing"},
         {"check 10 now=13 caller=14", "locked, at least 14+, pushed"},
         {"prewrite 10 for=12 relies=lock min=13 async=0", "locked async, at least 14+"}});
}

}  // namespace
}  // namespace orrery
