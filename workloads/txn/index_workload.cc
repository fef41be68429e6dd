#include "workloads/txn/index_workload.h"

#include <algorithm>
#include <iterator>

#include "workloads/check/isolation/isolation.h"
#include "workloads/judge.h"
#include "workloads/values.h"

namespace orrery {
namespace {

constexpr std::string_view kRecords = "index/record/";
constexpr std::string_view kEntries = "index/needed/";
/// What made-up records may need.
constexpr uint64_t kParts = 4;
/// Entries that one look follows.
constexpr uint32_t kFollowedMax = 50;
/// Rows that are looked at one by one in the end.
constexpr size_t kRowsMax = 1000;

/// Everything below `prefix`. Keys are text.
TxnRange Below(const Bytes& prefix, uint32_t limit = UINT32_MAX) {
  return TxnRange{.begin = prefix, .end = prefix + '\xff', .limit = limit};
}

IndexEntries ToMap(std::vector<KeyValue> pairs) {
  IndexEntries map;
  for (KeyValue& pair : pairs) map.emplace_hint(map.end(), std::move(pair.key), std::move(pair.value));
  return map;
}

}  // namespace

Operation IndexWorkload::Draw(uint32_t, Random random) const {
  Operation operation;
  operation.kind = random.Below(4) == 0 ? OperationKind::kLookUp : OperationKind::kImport;
  operation.key = random.Below(paragraphs_.empty() ? options().keys : paragraphs_.size());
  operation.detail = DrawDetail(random);
  return operation;
}

void IndexWorkload::Run(WorkloadClient& client, const Operation& operation) {
  if (operation.kind == OperationKind::kLookUp) return LookUp(client, operation);
  ORRERY_ASSERT(operation.kind == OperationKind::kImport);
  Import(client, operation);
}

Bytes IndexWorkload::Paragraph(const Operation& operation) const {
  if (!paragraphs_.empty()) return paragraphs_.at(operation.key);
  Random draw = Random(operation.detail).Split("needs");
  Bytes text = "Package: " + NumberedKey("made-up", operation.key) + "\nDepends: ";
  for (uint64_t part = 0; part < kParts; ++part) {
    if (draw.Chance(0.5)) text += NumberedKey("part", part) + ", ";
  }
  text += "\nDescription: ";
  text.resize(std::max<size_t>(text.size(), options().value_bytes), '.');
  return text;
}

Bytes IndexWorkload::RecordKey(std::string_view name) const {
  return options().key_prefix + Bytes(kRecords) + Bytes(name);
}

Bytes IndexWorkload::EntryKey(std::string_view need, std::string_view name) const {
  return options().key_prefix + Bytes(kEntries) + Bytes(need) + " by " + Bytes(name);
}

void IndexWorkload::AddEntries(const PackageRow& row, IndexEntries& entries) const {
  for (const std::string& need : row.needs) entries[EntryKey(need, row.name)] = std::to_string(row.edition);
}

check::Value IndexWorkload::EditionOf(const std::optional<Bytes>& row) {
  if (!row) return check::kNil;
  const std::optional<PackageRow> parsed = ParsePackageRow(*row);
  return parsed ? recorder().Int(parsed->edition) : recorder().Text("damaged record " + Printable(*row));
}

void IndexWorkload::Compare(const IndexEntries& wanted, const IndexEntries& found) {
  if (difference_.empty()) difference_ = Disagreement(wanted, found);
}

void IndexWorkload::Import(WorkloadClient& client, const Operation& operation) {
  const uint64_t edition = ValueNumber(client.index, operation.ordinal);
  const Bytes row = MakePackageRow(edition, Paragraph(operation));
  const std::optional<PackageRow> package = ParsePackageRow(row);
  ORRERY_ASSERT(package.has_value());
  const Bytes key = RecordKey(package->name);
  IndexEntries entries;
  AddEntries(*package, entries);
  records_.insert(key);
  for (const auto& [entry, value] : entries) entries_.insert(entry);

  const check::Value name = recorder().Text(key);
  const Micros micros = {check::Read(name), check::Write(name, recorder().Int(edition))};
  Transact(client, operation.detail, micros, [&](Transaction& txn, Micros& results, Deadline deadline) -> Status {
    ORRERY_RETURN_IF_ERROR(txn.LockKeys({key}, deadline));  // Whoever holds it alone writes the entries.
    ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> before, txn.Get(key, deadline));
    results.front().value = EditionOf(before);
    IndexEntries gone;
    if (const auto old = before ? ParsePackageRow(*before) : std::nullopt) AddEntries(*old, gone);
    std::vector<Bytes> keys;
    for (const auto& [entry, value] : gone) keys.push_back(entry);
    for (const auto& [entry, value] : entries) {
      if (!gone.contains(entry)) keys.push_back(entry);
    }
    ORRERY_RETURN_IF_ERROR(txn.LockKeys(keys, deadline));  // All at once, not one by one as they are written.
    for (const auto& [entry, value] : gone) {
      if (!entries.contains(entry)) ORRERY_RETURN_IF_ERROR(txn.Erase(entry, deadline));
    }
    for (const auto& [entry, value] : entries) ORRERY_RETURN_IF_ERROR(txn.Put(entry, value, deadline));
    return txn.Put(key, row, deadline);
  }).IgnoreError();  // Recorded either way.
}

void IndexWorkload::LookUp(WorkloadClient& client, const Operation& operation) {
  const Bytes key = RecordKey(ParsePackageRow(MakePackageRow(0, Paragraph(operation)))->name);
  const Micros micros = {check::Read(recorder().Text(key))};
  Transact(client, operation.detail, micros, [&](Transaction& txn, Micros& results, Deadline deadline) -> Status {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> row, txn.Get(key, deadline));
    results.front().value = EditionOf(row);
    const std::optional<PackageRow> package = row ? ParsePackageRow(*row) : std::nullopt;
    if (!package || package->needs.empty()) return Status::Ok();
    IndexEntries wanted;
    AddEntries(*package, wanted);
    std::vector<Bytes> keys;
    for (const auto& [entry, value] : wanted) keys.push_back(entry);
    const auto found = txn.BatchGet(keys, deadline);
    ORRERY_RETURN_IF_ERROR(found.status());
    Compare(wanted, *found);
    const auto need =
        std::next(package->needs.begin(), static_cast<ptrdiff_t>(operation.detail % package->needs.size()));
    return FollowEntries(txn, *need, deadline);
  }).IgnoreError();  // Recorded either way.
}

Status IndexWorkload::FollowEntries(Transaction& txn, std::string_view need, Deadline deadline) {
  const Bytes prefix = EntryKey(need, "");
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> pairs, txn.Scan(Below(prefix, kFollowedMax), deadline));
  const IndexEntries found = ToMap(std::move(pairs));
  std::vector<Bytes> keys;
  for (const auto& [entry, value] : found) keys.push_back(RecordKey(entry.substr(prefix.size())));
  const auto rows = txn.BatchGet(keys, deadline);
  ORRERY_RETURN_IF_ERROR(rows.status());
  IndexEntries wanted;
  for (const auto& [key, row] : *rows) {
    const std::optional<PackageRow> package = ParsePackageRow(row);
    if (package && package->needs.contains(std::string(need))) {
      wanted[EntryKey(need, package->name)] = std::to_string(package->edition);
    }
  }
  Compare(wanted, found);
  return Status::Ok();
}

std::vector<Bytes> IndexWorkload::Rows() const {
  std::vector<Bytes> rows;
  const size_t every = 1 + (records_.size() + entries_.size()) / kRowsMax;
  size_t number = 0;
  for (const std::set<Bytes>* keys : {&records_, &entries_}) {
    for (const Bytes& key : *keys) {
      if (number++ % every == 0) rows.push_back(key);
    }
  }
  return rows;
}

Status IndexWorkload::ReadFinalState(WorkloadClient& client, Deadline deadline) {
  if (records_.empty()) return Status::Ok();
  Micros reads;
  for (const Bytes& key : records_) reads.push_back(check::Read(recorder().Text(key)));
  const auto read = [&](Transaction& txn, Micros& results, Deadline until) -> Status {
    ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> records, txn.Scan(Below(RecordKey("")), until));
    ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> entries,
                            txn.Scan(Below(options().key_prefix + Bytes(kEntries)), until));
    const IndexEntries rows = ToMap(std::move(records));
    const IndexEntries found = ToMap(std::move(entries));
    IndexEntries wanted;
    std::map<std::string, uint64_t> needed;
    for (const auto& [key, row] : rows) {
      if (!records_.contains(key) && difference_.empty()) difference_ = "nobody has imported " + Printable(key);
      const std::optional<PackageRow> package = ParsePackageRow(row);
      if (!package) continue;  // Its reader finds it damaged.
      AddEntries(*package, wanted);
      for (const std::string& need : package->needs) ++needed[need];
    }
    Compare(wanted, found);
    size_t next = 0;
    for (const Bytes& key : records_) {
      const auto row = rows.find(key);
      results[next++].value = EditionOf(row == rows.end() ? std::nullopt : std::optional(row->second));
    }
    summary_ = std::to_string(rows.size()) + " records agree with " + std::to_string(found.size()) + " entries";
    const auto by_count = [](const auto& a, const auto& b) { return a.second < b.second; };
    const auto most = std::max_element(needed.begin(), needed.end(), by_count);
    if (most != needed.end()) summary_ += "; " + std::to_string(most->second) + " need " + most->first;
    return Status::Ok();
  };
  return TransactSurely(client, reads, read, deadline).Wrap("final read of all records and entries");
}

std::vector<Bytes> IndexWorkload::Footprint(const Micros& micros) const {
  if (micros.back().kind != check::MicroKind::kWrite) return {};
  const Bytes record = NamesOf(micros).front();
  return {record, "the entries of " + record};
}

LawReport IndexWorkload::JudgeHistory() {
  if (!difference_.empty()) return LawReport::Broken("index-differs", difference_);
  LawReport report = ToLawReport(
      check::CheckIsolation(history(), check::TxnModel::kRwRegister,
                            {.level = check::IsolationLevel::kStrongSnapshotIsolation, .linearizable_keys = true}));
  if (report.verdict == LawReport::Verdict::kHolds) report.words = summary_;
  return report;
}

}  // namespace orrery
