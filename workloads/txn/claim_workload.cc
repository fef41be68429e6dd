#include "workloads/txn/claim_workload.h"

#include "workloads/check/laws.h"
#include "workloads/judge.h"
#include "workloads/values.h"

namespace orrery {
namespace {

constexpr std::string_view kPrefix = "claim";
/// Clients want the same few rows for so many of their operations, then others.
constexpr uint64_t kStay = 4;

}  // namespace

Operation ClaimWorkload::Draw(uint32_t, Random random) const {
  Operation operation{.kind = OperationKind::kClaim};
  operation.key = random.Below(options().keys);
  operation.detail = DrawDetail(random);
  return operation;
}

void ClaimWorkload::Run(WorkloadClient& client, const Operation& operation) {
  ORRERY_ASSERT(operation.kind == OperationKind::kClaim);
  const uint64_t row = operation.ordinal / kStay * options().keys + operation.key;
  const uint64_t number = ValueNumber(client.index, operation.ordinal);
  const check::MicroOp take = check::Take(recorder().Text(kPrefix), recorder().Int(row));
  const auto insert = [&](Transaction& txn, Micros& results, Deadline deadline) {
    results.front() = take;
    NoteWrite(txn, Key(kPrefix, row), number);
    return txn.Insert(Key(kPrefix, row), MakeValue(number, options().value_bytes), deadline);
  };
  const Status status = Transact(client, operation.detail, {take}, insert);
  if (status.ok()) claimed_.emplace(row, number);
  if (status.code() == StatusCode::kAlreadyExists) found_taken_.insert(row);
}

std::vector<Bytes> ClaimWorkload::Rows() const {
  std::vector<Bytes> rows;
  for (const auto& [row, number] : claimed_) rows.push_back(Key(kPrefix, row));
  return rows;
}

Status ClaimWorkload::ReadFinalState(WorkloadClient& client, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, client.transactions->Now(deadline));
  const Bytes prefix = options().key_prefix + Bytes(kPrefix);
  const auto pairs =
      client.transactions->At(now).Scan({.begin = prefix + "/", .end = prefix + "0", .limit = UINT32_MAX}, deadline);
  ORRERY_RETURN_IF_ERROR(pairs.status().Wrap("final read of all claims"));
  std::map<Bytes, Bytes> rows;
  for (const KeyValue& pair : *pairs) rows[pair.key] = pair.value;
  NoteRows(now, Rows(), rows);
  for (const uint64_t row : found_taken_) {
    if (!rows.contains(Key(kPrefix, row)))
      stolen_ = "row " + std::to_string(row) + " was said to exist and holds nothing";
  }
  for (const auto& [row, number] : claimed_) {
    const auto found = rows.find(Key(kPrefix, row));
    if (found != rows.end() && ParseValue(found->second) == number) continue;
    stolen_ = "row " + std::to_string(row) + " was inserted with number " + std::to_string(number) + " and holds " +
              (found == rows.end() ? "nothing" : Printable(found->second));
    break;
  }
  return Status::Ok();
}

std::vector<Bytes> ClaimWorkload::Footprint(const Micros& micros) const {
  return {history().values().ToString(micros.front().value)};
}

LawReport ClaimWorkload::JudgeHistory() {
  if (!stolen_.empty()) return LawReport::Broken("lost-insert", stolen_);
  return ToLawReport(check::CheckUniqueLaw(history()));
}

}  // namespace orrery
