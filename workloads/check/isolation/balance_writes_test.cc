#include "workloads/check/isolation/balance_writes.h"

#include <doctest/doctest.h>

namespace orrery::check {
namespace {

/// One account that starts at 100.
struct OneAccount {
  OpIndex Record(Outcome outcome, int64_t read, uint64_t start_ts, uint64_t commit_ts) {
    const OpIndex op = history.Invoke(static_cast<uint32_t>(history.size()), {Read(account)});
    history.Complete(op, outcome, {Read(account, history.Int(read))});
    history.SetOrigin(op, {.client = "c", .ordinal = op + 1, .start_ts = start_ts, .commit_ts = commit_ts});
    return op;
  }
  std::string Explain(int64_t read, uint64_t at) {
    return writes.Explain(history, Record(Outcome::kOk, read, at, 0), history.Int(100));
  }

  History history;
  Value account = history.Text("a");
  BalanceWrites writes;
};

TEST_CASE("BalanceWrites: a read is compared with the last acknowledged write in its snapshot") {
  OneAccount bank;
  bank.writes.Add(bank.Record(Outcome::kOk, 100, 10, 20), bank.account, bank.history.Int(90));
  bank.writes.Add(bank.Record(Outcome::kUnknown, 90, 30, 0), bank.account, bank.history.Int(80));
  CHECK(bank.Explain(100, 19).empty());
  CHECK(bank.Explain(90, 20).empty());
  CHECK(bank.Explain(100, 25) == "  a reads 100; last acknowledged: 90 by c #1 (commit_ts 20)\n");
  CHECK(bank.Explain(90, 15) == "  a reads 90, as written by c #1 (commit_ts 20); it has no acknowledged write\n");
  CHECK(bank.Explain(80, 40) ==
        "  a reads 80, as written by c #2 (start_ts 30, outcome unknown); last acknowledged: 90 by c #1 (commit_ts "
        "20)\n");
}

}  // namespace
}  // namespace orrery::check
