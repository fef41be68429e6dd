#include "workloads/txn/bank_workload.h"

#include <algorithm>

#include "workloads/check/laws.h"
#include "workloads/judge.h"
#include "workloads/values.h"

namespace orrery {
namespace {

constexpr std::string_view kPrefix = "account";
constexpr uint64_t kAmountMax = 20;

}  // namespace

Operation BankWorkload::Draw(uint32_t, Random random) const {
  Operation operation;
  operation.kind = random.Below(5) == 0 ? OperationKind::kReadAccounts : OperationKind::kTransfer;
  operation.key = operation.kind == OperationKind::kTransfer ? random.Below(options().keys) : 0;
  operation.detail = DrawDetail(random);
  return operation;
}

void BankWorkload::Run(WorkloadClient& client, const Operation& operation) {
  if (operation.kind == OperationKind::kTransfer) return Transfer(client, operation);
  ORRERY_ASSERT(operation.kind == OperationKind::kReadAccounts);
  Random draw = Random(operation.detail).Split("read");
  const bool by_scan = draw.Chance(0.7);
  const bool reverse = draw.Chance(0.3);
  Transact(client, operation.detail, AccountReads(), [&](Transaction& txn, Micros& results, Deadline deadline) {
    return ReadAccounts(txn, by_scan, reverse, results, deadline);
  }).IgnoreError();  // Recorded either way.
}

check::Value BankWorkload::Balance(const std::optional<Bytes>& row) {
  return row ? recorder().Stored(row) : recorder().Int(kStart);
}

void BankWorkload::Transfer(WorkloadClient& client, const Operation& operation) {
  Random draw = Random(operation.detail).Split("transfer");
  const uint64_t others = std::max<uint64_t>(options().keys, 2) - 1;
  const uint64_t other = (operation.key + 1 + draw.Below(others)) % (others + 1);
  const uint64_t wanted = 1 + draw.Below(kAmountMax);
  const std::vector<Bytes> keys = {Key(kPrefix, operation.key), Key(kPrefix, other)};
  const Micros micros = {check::Read(recorder().Text(keys[0])), check::Read(recorder().Text(keys[1]))};
  const auto op = static_cast<check::OpIndex>(history().size());  // Transact records it before it suspends.
  Transact(client, operation.detail, micros, [&](Transaction& txn, Micros& results, Deadline deadline) -> Status {
    // One that is not pessimistic finds out at the commit whether somebody came first.
    ORRERY_RETURN_IF_ERROR(txn.LockKeys(keys, deadline));
    uint64_t balances[2] = {};
    for (size_t i = 0; i < 2; ++i) {
      ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> row, txn.Get(keys[i], deadline));
      results[i].value = Balance(row);
      balances[i] = row ? ParseValue(*row).value_or(0) : kStart;
    }
    const uint64_t amount = std::min(wanted, balances[0]);
    balances[0] -= amount;
    balances[1] += amount;
    for (size_t i = 0; i < 2; ++i) {
      writes_.Add(op, micros[i].key, recorder().Int(balances[i]));
      NoteWrite(txn, keys[i], balances[i]);
    }
    ORRERY_RETURN_IF_ERROR(txn.Put(keys[0], MakeValue(balances[0], options().value_bytes), deadline));
    return txn.Put(keys[1], MakeValue(balances[1], options().value_bytes), deadline);
  }).IgnoreError();  // Recorded either way.
}

BankWorkload::Micros BankWorkload::AccountReads() {
  Micros reads;
  for (uint64_t account = 0; account < std::max(options().keys, 2U); ++account) {
    reads.push_back(check::Read(recorder().Text(Key(kPrefix, account))));
  }
  return reads;
}

Status BankWorkload::ReadAccounts(Transaction& txn, bool by_scan, bool reverse, Micros& results, Deadline deadline) {
  std::vector<Bytes> keys;
  for (uint64_t account = 0; account < results.size(); ++account) keys.push_back(Key(kPrefix, account));
  std::map<Bytes, Bytes> rows;
  if (by_scan) {
    const TxnRange range{.begin = keys.front(), .end = keys.back() + '\0', .reverse = reverse};
    ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> pairs, txn.Scan(range, deadline));
    for (KeyValue& pair : pairs) rows[std::move(pair.key)] = std::move(pair.value);
  } else {
    auto read = txn.BatchGet(keys, deadline);
    ORRERY_RETURN_IF_ERROR(read.status());
    rows = std::move(read).value();
  }
  NoteRows(txn.start(), keys, rows);
  for (size_t i = 0; i < keys.size(); ++i) {
    const auto row = rows.find(keys[i]);
    results[i].value = Balance(row == rows.end() ? std::nullopt : std::optional(row->second));
  }
  return Status::Ok();
}

std::vector<Bytes> BankWorkload::Rows() const {
  std::vector<Bytes> rows;
  for (uint64_t account = 0; account < std::max(options().keys, 2U); ++account) rows.push_back(Key(kPrefix, account));
  return rows;
}

Status BankWorkload::ReadFinalState(WorkloadClient& client, Deadline deadline) {
  const auto read = [&](Transaction& txn, Micros& results, Deadline until) {
    return ReadAccounts(txn, true, false, results, until);
  };
  return TransactSurely(client, AccountReads(), read, deadline).Wrap("final read of all accounts");
}

std::vector<Bytes> BankWorkload::Footprint(const Micros& micros) const {
  return micros.size() == 2 ? NamesOf(micros) : std::vector<Bytes>();  // A transfer locks what it reads.
}

LawReport BankWorkload::JudgeHistory() {
  const uint32_t accounts = std::max(options().keys, 2U);
  Result<check::CheckReport> report =
      check::CheckBankLaw(history(), {.total = static_cast<int64_t>(accounts * kStart), .accounts = accounts});
  if (report.ok() && !report->anomalies.empty()) {
    // Before the long list of balances, which a story cuts off.
    check::Anomaly& gravest = report->anomalies.front();
    const std::string suspects = writes_.Explain(history(), gravest.ops.front(), recorder().Int(kStart));
    gravest.words.insert(gravest.words.find('\n') + 1, suspects);
  }
  return ToLawReport(report);
}

}  // namespace orrery
