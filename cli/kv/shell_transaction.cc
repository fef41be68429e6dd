#include "cli/kv/shell_transaction.h"

#include <algorithm>
#include <utility>

#include "cli/common/output.h"
#include "cli/kv/answers.h"
#include "cli/kv/scan.h"
#include "cli/kv/shell.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery::cli {
namespace {

/// Between two lines a person thinks.
constexpr Duration kSettlePatience = seconds(5);

}  // namespace

Status ShellTransaction::Begin(const std::vector<std::string>& words) {
  if (open()) return Status(StatusCode::kInvalidArgument, "begin: a transaction is open already");
  ORRERY_RETURN_IF_ERROR(NeedWords(words, 1, 2));
  if (words.size() == 2 && words[1] != "pessimistic") {
    return Status(StatusCode::kInvalidArgument, "begin: \"" + words[1] + "\" is not known; there is pessimistic");
  }
  if (access_ == nullptr) {
    ORRERY_ASSIGN_OR_RETURN(access_, SessionTransactions::Open(session_));
  }
  ORRERY_ASSIGN_OR_RETURN(txn_, access_->client().Begin({.pessimistic = words.size() == 2}, session_.deadline()));
  PrintAnswer(session_, {{"start_ts", txn_->start().value()}}, "transaction " + ToString(txn_->start()));
  return Status::Ok();
}

Status ShellTransaction::Commit() {
  const std::unique_ptr<Transaction> txn = std::move(txn_);
  const Result<Timestamp> committed = txn->Commit(session_.deadline());
  ORRERY_RETURN_IF_ERROR(committed.status());
  PrintAnswer(session_, {{"commit_ts", committed->value()}}, "committed at " + ToString(*committed));
  // Whoever meets a key that is not committed by then finds out by itself.
  if (!access_->client().Settle(Deadline::After(session_.runtime.clock.Now(), kSettlePatience)))
    Print(session_.json ? stderr : stdout, "(some keys follow)\n");
  return Status::Ok();
}

Status ShellTransaction::Rollback() {
  const std::unique_ptr<Transaction> txn = std::move(txn_);
  return txn->Rollback(session_.deadline());
}

void ShellTransaction::Fail(const Status& why) {
  if (txn_ == nullptr) return;
  txn_.reset();  // Its locks go behind our back: the cluster may be slow to answer.
  failed_ = why;
  Print(stderr, "the transaction is rolled back; end it with rollback\n");
}

void ShellTransaction::End() {
  if (txn_ != nullptr) Print(stderr, "the transaction was not committed: it is rolled back\n");
  txn_.reset();
  if (access_ == nullptr) return;
  // Locks that are left expire.
  static_cast<void>(access_->client().Settle(Deadline::After(session_.runtime.clock.Now(), kSettlePatience)));
}

Status ShellTransaction::Scan(const std::vector<std::string>& words) {
  ORRERY_RETURN_IF_ERROR(NeedWords(words, 1, 3));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t limit, ScanLimit(words));
  const ScanRequest range = PrefixRange(words.size() > 1 ? words[1] : "");
  const TxnRange rows{
      .begin = range.start, .end = range.end, .limit = static_cast<uint32_t>(std::min<uint64_t>(limit, UINT32_MAX))};
  ORRERY_ASSIGN_OR_RETURN(const std::vector<KeyValue> pairs, txn_->Scan(rows, session_.deadline()));
  for (const KeyValue& pair : pairs) PrintShellPair(session_, pair);
  if (pairs.size() == limit) PrintAnswer(session_, {{"more", true}}, "(perhaps more; scan PREFIX LIMIT)");
  return Status::Ok();
}

Status ShellTransaction::Do(const std::vector<std::string>& words) {
  const std::string& verb = words[0];
  if (verb == "scan") return Scan(words);
  const bool takes_value = verb == "put" || verb == "insert";
  ORRERY_RETURN_IF_ERROR(NeedWords(words, takes_value ? 3 : 2, takes_value ? 3 : verb == "lock" ? SIZE_MAX : 2));
  const Deadline deadline = session_.deadline();
  if (verb == "put") return txn_->Put(words[1], words[2], deadline);
  if (verb == "insert") return txn_->Insert(words[1], words[2], deadline);
  if (verb == "del") return txn_->Erase(words[1], deadline);
  if (verb == "lock") return txn_->LockKeys({words.begin() + 1, words.end()}, deadline);
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> value, txn_->Get(words[1], deadline));
  PrintShellValue(session_, words[1], value);
  return Status::Ok();
}

std::optional<Status> ShellTransaction::Execute(const std::vector<std::string>& words) {
  const std::string& verb = words[0];
  if (verb == "begin") return Begin(words);
  const bool ends = verb == "commit" || verb == "rollback";
  const bool only_inside = ends || verb == "insert" || verb == "lock";
  if (!open()) {
    if (!only_inside) return std::nullopt;
    return Status(StatusCode::kInvalidArgument, verb + ": no transaction is open; try begin");
  }
  if (verb == "cas") return Status(StatusCode::kInvalidArgument, "cas: not in a transaction, which does the same");
  if (verb == "delete-range") return Status(StatusCode::kInvalidArgument, "delete-range: not in a transaction");
  if (ends) ORRERY_RETURN_IF_ERROR(NeedWords(words, 1, 1));
  const bool here = only_inside || verb == "get" || verb == "put" || verb == "del" || verb == "scan";
  if (!here) return std::nullopt;
  if (failed_.ok()) return verb == "commit" ? Commit() : verb == "rollback" ? Rollback() : Do(words);
  const Status why = ends ? std::exchange(failed_, Status()) : failed_;
  if (verb == "rollback") return Status::Ok();
  return Status(StatusCode::kConflict, verb + ": the transaction is rolled back, because of " + why.ToString());
}

}  // namespace orrery::cli
