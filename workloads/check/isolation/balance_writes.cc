#include "workloads/check/isolation/balance_writes.h"

namespace orrery::check {
namespace {

constexpr size_t kAccountsShownMax = 3;

std::string TransferText(const History& history, OpIndex op) {
  const Origin& origin = history.origin(op);
  const std::string client = history.DescribeClient(op);
  if (origin.commit_ts != 0) return client + " (commit_ts " + std::to_string(origin.commit_ts) + ")";
  const bool failed = history.operation(op).outcome == Outcome::kFail;
  return client + " (start_ts " + std::to_string(origin.start_ts) + (failed ? ", failed)" : ", outcome unknown)");
}

}  // namespace

std::string BalanceWrites::ExplainRead(const History& history, const MicroOp& read, uint64_t snapshot,
                                       Value initial) const {
  const auto commit_of = [&history](const Write& write) { return history.origin(write.op).commit_ts; };
  const Write* expected = nullptr;
  const Write* seen = nullptr;
  for (const Write& write : writes_) {
    if (write.account != read.key) continue;
    if (commit_of(write) != 0 && commit_of(write) <= snapshot) {
      if (expected == nullptr || commit_of(write) > commit_of(*expected)) expected = &write;
    } else if (write.balance == read.value && history.origin(write.op).start_ts <= snapshot) {
      seen = &write;
    }
  }
  if (read.value == (expected == nullptr ? initial : expected->balance)) return "";
  const ValueTable& values = history.values();
  std::string line = "  " + values.ToString(read.key) + " reads " + values.ToString(read.value);
  if (seen != nullptr) line += ", as written by " + TransferText(history, seen->op);
  if (expected == nullptr) return line + "; it has no acknowledged write\n";
  return line + "; last acknowledged: " + values.ToString(expected->balance) + " by " +
         TransferText(history, expected->op) + "\n";
}

std::string BalanceWrites::Explain(const History& history, OpIndex reader, Value initial) const {
  const Origin& origin = history.origin(reader);
  if (origin.start_ts == 0) return "";
  // A transfer locks what it reads, so it must have seen every commit before its own.
  const uint64_t snapshot = origin.commit_ts != 0 ? origin.commit_ts - 1 : origin.start_ts;
  std::string text;
  size_t accounts = 0;
  for (const MicroOp& read : history.micros(reader)) {
    const std::string line = ExplainRead(history, read, snapshot, initial);
    if (!line.empty() && ++accounts <= kAccountsShownMax) text += line;
  }
  if (accounts > kAccountsShownMax)
    text += "  and " + std::to_string(accounts - kAccountsShownMax) + " more such accounts\n";
  return text;
}

}  // namespace orrery::check
