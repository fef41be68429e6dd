#include "workloads/txn/sql_workload.h"

#include <fmt/core.h>

#include "runtime/base/random.h"

namespace orrery {
namespace {

constexpr int64_t kGroups = 5;
constexpr uint64_t kFinalQueries = 8;

std::string Words(const std::vector<SqlRow>& rows) {
  std::string text;
  for (const SqlRow& row : rows) {
    text += " (";
    for (const std::optional<int64_t>& number : row) text += (number ? std::to_string(*number) : "null") + " ";
    text.back() = ')';
  }
  return rows.empty() ? " nothing" : text;
}

}  // namespace

SqlWorkload::SqlWorkload(const WorkloadOptions& options)
    : TransactionalWorkload(options), table_(1 + static_cast<int64_t>(Hash64(options.key_prefix) >> 8)) {}

Operation SqlWorkload::Draw(uint32_t, Random random) const {
  Operation operation;
  operation.kind = random.Below(3) == 0 ? OperationKind::kReadAll : OperationKind::kPut;
  operation.key = random.Below(options().keys);
  operation.detail = DrawDetail(random);
  return operation;
}

void SqlWorkload::Run(WorkloadClient& client, const Operation& operation) {
  if (operation.kind == OperationKind::kPut) return Put(client, operation);
  const SqlQuery query = SqlQuery::Draw(table_, options().keys, Random(operation.detail).Split("query"));
  CountRead(client, Compare(client, query, OperationDeadline(client)));
}

/// Two rows at once: what is computed over several regions has to show both or neither.
void SqlWorkload::Put(WorkloadClient& client, const Operation& operation) {
  Random draw = Random(operation.detail).Split("rows");
  std::map<Bytes, std::optional<Bytes>> writes;
  for (const uint64_t number : {operation.key, draw.Below(options().keys)}) {
    TableRow row{.number = static_cast<int64_t>(number), .group = static_cast<int64_t>(draw.Below(kGroups))};
    if (!draw.Chance(0.2)) row.amount = static_cast<int64_t>(draw.Below(2000)) - 1000;
    std::optional<Bytes>& write = writes[TableRowKey(table_, row.number)];
    write = std::nullopt;
    if (!draw.Chance(0.2)) write = MakeTableRow(row, draw.Chance(0.5));
  }
  Micros micros;
  const uint64_t name = ValueNumber(client.index, operation.ordinal);
  for (const auto& [key, row] : writes) {
    micros.push_back(check::Write(recorder().Text(key), row ? recorder().Int(name) : check::kNil));
  }
  Transact(client, operation.detail, micros, [&](Transaction& txn, Micros&, Deadline deadline) -> Status {
    for (const auto& [key, row] : writes) {
      ORRERY_RETURN_IF_ERROR(row ? txn.Put(key, *row, deadline) : txn.Erase(key, deadline));
    }
    return Status::Ok();
  }).IgnoreError();  // Recorded either way.
}

Result<std::vector<SqlRow>> SqlWorkload::AnswerByScan(WorkloadClient& client, Timestamp at, const SqlQuery& query,
                                                      Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<KeyValue> pairs, client.transactions->At(at).Scan(query.Rows(), deadline));
  std::vector<TableRow> rows;
  for (const KeyValue& pair : pairs) {
    const std::optional<TableRow> row = ParseTableRow(pair.key, pair.value);
    if (row) {
      rows.push_back(*row);
    } else if (difference_.empty()) {
      difference_ = "row " + Printable(pair.key) + " holds " + Printable(pair.value);
    }
  }
  return query.FromRows(rows);
}

Status SqlWorkload::Compare(WorkloadClient& client, const SqlQuery& query, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, client.transactions->Now(deadline));
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Bytes> answers,
                          client.transactions->At(now).Compute(query.ForStores(), deadline));
  const Result<std::vector<SqlRow>> computed = query.FromStores(answers);
  if (computed.code() == StatusCode::kCorruption && difference_.empty()) difference_ = computed.status().message();
  ORRERY_RETURN_IF_ERROR(computed.status());
  ORRERY_ASSIGN_OR_RETURN(const std::vector<SqlRow> scanned, AnswerByScan(client, now, query, deadline));
  if (scanned == *computed || !difference_.empty()) return Status::Ok();
  difference_ = fmt::format("at timestamp {} the rows of {} come to{}, and the stores computed{}", now.value(),
                            query.ToString(), Words(scanned), Words(*computed));
  return Status::Ok();
}

Status SqlWorkload::ReadFinalState(WorkloadClient& client, Deadline deadline) {
  for (uint64_t i = 0; i < kFinalQueries; ++i) {
    const Status status = Compare(client, SqlQuery::Draw(table_, options().keys, Random(i)), deadline);
    if (status.code() != StatusCode::kTooLarge) ORRERY_RETURN_IF_ERROR(status.Wrap("final comparison"));
  }
  return Status::Ok();
}

std::vector<Bytes> SqlWorkload::Rows() const {
  std::vector<Bytes> rows;
  for (uint64_t number = 0; number < options().keys; ++number) {
    rows.push_back(TableRowKey(table_, static_cast<int64_t>(number)));
  }
  return rows;
}

LawReport SqlWorkload::JudgeHistory() {
  return difference_.empty() ? LawReport::Holds() : LawReport::Broken("wrong-computation", difference_);
}

}  // namespace orrery
