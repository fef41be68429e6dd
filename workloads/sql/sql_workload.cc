#include "workloads/sql/sql_workload.h"

#include <fmt/core.h>

#include <algorithm>

#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "workloads/refusals.h"
#include "workloads/sql/query.h"
#include "workloads/values.h"

namespace orrery {
namespace {

constexpr int kRowsPerWrite = 3;
constexpr uint64_t kQueriesPerRead = 2;
constexpr uint64_t kFinalReads = 4;
/// So many rows of each scan are compared with the committed ones.
constexpr int kJudgedRowsPerRead = 16;

}  // namespace

SqlWorkload::SqlWorkload(const WorkloadOptions& options, bool uses_all_columns)
    : TransactionalWorkload(options),
      uses_all_columns_(uses_all_columns),
      table_id_(1 + static_cast<int64_t>(Hash64(options.key_prefix + (uses_all_columns ? "types" : "")) >> 8)) {}

Operation SqlWorkload::Draw(uint32_t, Random random) const {
  Operation operation;
  operation.kind = random.Chance(uses_all_columns_ ? 0.5 : 0.33) ? OperationKind::kReadAll : OperationKind::kPut;
  operation.key = random.Below(options().keys);
  operation.detail = DrawDetail(random);
  return operation;
}

void SqlWorkload::Run(WorkloadClient& client, const Operation& operation) {
  if (operation.kind == OperationKind::kPut) return Put(client, operation);
  CountRead(client, Compare(client, Random(operation.detail), OperationDeadline(client)));
}

Status SqlWorkload::Report(const std::string& difference) {
  if (difference_.empty()) difference_ = difference;
  return Status(StatusCode::kCorruption, difference);
}

Status SqlWorkload::ReplaceRow(Transaction& txn, int64_t row_id, std::optional<uint64_t> seed, Deadline deadline) {
  const sql::Table table(table_id_);
  const Bytes row_key = table.RowKey(row_id);
  if (!uses_all_columns_) {
    return seed ? txn.Put(row_key, table.Pairs(row_id, *seed).at(row_key), deadline) : txn.Erase(row_key, deadline);
  }
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> before, txn.Get(row_key, deadline));
  if (before) {
    const std::optional<uint64_t> old_seed = table.SeedOf(row_id, *before);
    if (!old_seed) return Report(fmt::format("row {} holds {}", row_id, Printable(*before)));
    for (const auto& [key, value] : table.Pairs(row_id, *old_seed)) ORRERY_RETURN_IF_ERROR(txn.Erase(key, deadline));
  }
  if (!seed) return txn.Erase(row_key, deadline);
  for (const auto& [key, value] : table.Pairs(row_id, *seed)) ORRERY_RETURN_IF_ERROR(txn.Put(key, value, deadline));
  return Status::Ok();
}

void SqlWorkload::Put(WorkloadClient& client, const Operation& operation) {
  Random random = Random(operation.detail).Split("rows");
  std::map<int64_t, std::optional<uint64_t>> seeds;
  for (int i = 0; i < kRowsPerWrite; ++i) {
    const auto row_id = static_cast<int64_t>(i == 0 ? operation.key : random.Below(options().keys));
    seeds[row_id] = random.Chance(0.15) ? std::nullopt : std::optional(random.NextU64());
  }
  Micros micros;
  std::map<Bytes, VersionLedger::Content> writes;
  const check::Value name = recorder().Int(ValueNumber(client.index, operation.ordinal));
  for (const auto& [row_id, seed] : seeds) {
    const Bytes key = sql::Table(table_id_).RowKey(row_id);
    micros.push_back(check::Write(recorder().Text(key), seed ? name : check::kNil));
    writes[key] = seed;
  }
  const auto recorded = static_cast<check::OpIndex>(history().size());
  std::optional<VersionLedger::Id> begun;
  const Status status = Transact(client, operation.detail, micros, [&](Transaction& txn, Micros&, Deadline deadline) {
    begun = versions_.Begin(txn.start(), writes);
    for (const auto& [row_id, seed] : seeds) ORRERY_RETURN_IF_ERROR(ReplaceRow(txn, row_id, seed, deadline));
    return Status::Ok();
  });
  if (status.ok()) {
    versions_.Committed(*begun, Timestamp(history().origin(recorded).commit_ts));
  } else if (begun && status.code() != StatusCode::kUnknownOutcome) {
    versions_.Aborted(*begun);
  }
}

Status SqlWorkload::Compare(WorkloadClient& client, Random random, Deadline deadline) {
  const sql::Table table(table_id_);
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, client.transactions->Now(deadline));
  // The queries come first, so that they are the ones that meet locks.
  std::vector<std::pair<sql::Query, std::vector<Bytes>>> answered;
  for (uint64_t i = 0; i < kQueriesPerRead; ++i) {
    const bool analyzes = uses_all_columns_ && random.Chance(0.2);
    Probes& probes = client.runtime.probes;
    sql::Query query = analyzes ? sql::DrawAnalyze(table, random.Split(i), probes)
                                : sql::DrawSelect(table, options().keys, uses_all_columns_, random.Split(i), probes);
    Result<std::vector<Bytes>> computed = client.transactions->At(now).Compute(query.computation, deadline);
    if (query.is_invalid && computed.code() == StatusCode::kInvalidArgument) {
      ORRERY_PROBE(probes, "workload.sql.boundary_rejected");
      continue;
    }
    ORRERY_ASSIGN_OR_RETURN(std::vector<Bytes> answers, std::move(computed));
    if (query.is_invalid) return Report(query.text + " was served, although it exceeds a limit");
    for (const Bytes& answer : answers) {
      if (!analyzes) ORRERY_RETURN_IF_ERROR(SqlRefusalIn(client, answer));
    }
    answered.emplace_back(std::move(query), std::move(answers));
  }
  const Computation::Range range = table.RangeOf(sql::Source::kTable);
  ORRERY_ASSIGN_OR_RETURN(const std::vector<KeyValue> pairs,
                          client.transactions->At(now).Scan({.begin = range.begin, .end = range.end}, deadline));
  std::vector<sql::Row> rows;
  for (const KeyValue& pair : pairs) {
    std::optional<sql::Row> row = table.Parse(pair);
    if (!row) return Report("row " + Printable(pair.key) + " holds " + Printable(pair.value));
    rows.push_back(std::move(*row));
  }
  for (int i = 0; i < kJudgedRowsPerRead; ++i) {
    const auto row_id = static_cast<int64_t>(random.Below(options().keys));
    const Bytes key = table.RowKey(row_id);
    const auto pair = std::ranges::find(pairs, key, &KeyValue::key);
    versions_.Add(
        {.key = key, .at = now, .found = pair == pairs.end() ? std::nullopt : table.SeedOf(row_id, pair->value)});
  }
  for (const auto& [query, answers] : answered) {
    const Status checked = query.check(answers, rows);
    if (!checked.ok()) return Report(fmt::format("{} at timestamp {}: {}", query.text, now.value(), checked.message()));
    if (answers.size() > 1) ORRERY_PROBE(client.runtime.probes, "workload.sql.several_answers");
  }
  return Status::Ok();
}

Status SqlWorkload::ReadFinalState(WorkloadClient& client, Deadline deadline) {
  for (uint64_t i = 0; i < kFinalReads && difference_.empty(); ++i) {
    const Status status = Compare(client, Random(i).Split(stats().total()), deadline);
    if (status.code() == StatusCode::kTooLarge || !difference_.empty()) continue;
    ORRERY_RETURN_IF_ERROR(status.Wrap("final comparison"));
  }
  return Status::Ok();
}

std::vector<Bytes> SqlWorkload::Footprint(const Micros& micros) const {
  std::vector<Bytes> names = NamesOf(micros);
  if (!uses_all_columns_) return names;
  for (const Bytes& row : NamesOf(micros)) names.push_back("the index entries of " + row);
  return names;
}

std::vector<Bytes> SqlWorkload::Rows() const {
  std::vector<Bytes> rows;
  rows.reserve(options().keys);
  for (int64_t row_id = 0; row_id < options().keys; ++row_id) rows.push_back(sql::Table(table_id_).RowKey(row_id));
  return rows;
}

LawReport SqlWorkload::JudgeHistory() {
  return difference_.empty() ? versions_.Judge() : LawReport::Broken("wrong-computation", difference_);
}

}  // namespace orrery
