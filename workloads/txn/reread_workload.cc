#include "workloads/txn/reread_workload.h"

#include "runtime/base/random.h"
#include "workloads/values.h"

namespace orrery {
namespace {

constexpr std::string_view kPrefix = "reread";
constexpr size_t kMemoriesMax = 8;

}  // namespace

Operation RereadWorkload::Draw(uint32_t, Random random) const {
  Operation operation;
  const uint64_t dice = random.Below(10);
  operation.kind = dice < 5 ? OperationKind::kPut : dice < 7 ? OperationKind::kRemember : OperationKind::kRecall;
  operation.key = random.Skewed(options().keys);
  operation.detail = DrawDetail(random);
  return operation;
}

void RereadWorkload::Run(WorkloadClient& client, const Operation& operation) {
  std::deque<Memory>& memories = memories_[client.index];
  if (operation.kind == OperationKind::kPut) return Put(client, operation);
  const bool recalls = operation.kind == OperationKind::kRecall && !memories.empty();
  ORRERY_ASSERT(recalls || operation.kind != OperationKind::kPut);
  if (!recalls) return CountRead(client, Remember(client, operation.detail));
  const Memory& memory = memories[operation.detail % memories.size()];
  CountRead(client, Recall(client, memory, operation.detail, OperationDeadline(client)));
}

void RereadWorkload::Put(WorkloadClient& client, const Operation& operation) {
  const uint64_t number = ValueNumber(client.index, operation.ordinal);
  const Bytes key = Key(kPrefix, operation.key);
  const bool erases = operation.detail % 8 == 0;
  const check::MicroOp write = check::Write(recorder().Text(key), erases ? check::kNil : recorder().Int(number));
  Transact(client, operation.detail, {write}, [&](Transaction& txn, Micros&, Deadline deadline) {
    NoteWrite(txn, key, erases ? VersionLedger::Content() : number);
    return erases ? txn.Erase(key, deadline) : txn.Put(key, MakeValue(number, options().value_bytes), deadline);
  }).IgnoreError();  // Recorded either way.
}

Result<RereadWorkload::Rows> RereadWorkload::ReadAll(WorkloadClient& client, Timestamp at, uint64_t detail,
                                                     Deadline deadline) {
  Random draw = Random(detail).Split("read");
  Snapshot snapshot = client.transactions->At(at);
  std::vector<Bytes> keys;
  for (uint64_t key = 0; key < options().keys; ++key) keys.push_back(Key(kPrefix, key));
  if (draw.Chance(0.3)) return snapshot.BatchGet(keys, deadline);
  const TxnRange range{.begin = keys.front(), .end = keys.back() + '\0', .reverse = draw.Chance(0.5)};
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> pairs, snapshot.Scan(range, deadline));
  Rows rows;
  for (KeyValue& pair : pairs) rows[std::move(pair.key)] = std::move(pair.value);
  return rows;
}

Status RereadWorkload::Remember(WorkloadClient& client, uint64_t detail) {
  const Deadline deadline = OperationDeadline(client);
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, client.transactions->Now(deadline));
  ORRERY_ASSIGN_OR_RETURN(Rows rows, ReadAll(client, now, detail, deadline));
  NoteRows(now, TransactionalWorkload::Rows(), rows);
  std::deque<Memory>& memories = memories_[client.index];
  memories.push_back({.at = now, .rows = std::move(rows)});
  if (memories.size() > kMemoriesMax) memories.pop_front();
  Random draw = Random(detail).Split("own writes");
  return draw.Chance(0.5) ? ScanOwnWrites(client, draw, deadline) : Status::Ok();
}

/// Nothing is sent but reads: the transaction is optimistic, and rolled back.
Status RereadWorkload::ScanOwnWrites(WorkloadClient& client, Random draw, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const auto txn, client.transactions->Begin({}, deadline));
  ORRERY_ASSIGN_OR_RETURN(Rows rows, ReadAll(client, txn->start(), draw.NextU64(), deadline));
  for (uint64_t key = 0; key < options().keys; ++key) {
    const Bytes name = Key(kPrefix, key);
    const uint64_t dice = draw.Below(10);
    if (dice < 3) {
      rows.erase(name);
      ORRERY_RETURN_IF_ERROR(txn->Erase(name, deadline));
    } else if (dice < 5) {
      rows[name] = "own";
      ORRERY_RETURN_IF_ERROR(txn->Put(name, "own", deadline));
    }
  }
  const auto limit = static_cast<uint32_t>(draw.Between(1, 6));
  const TxnRange range{.begin = Key(kPrefix, 0),
                       .end = Key(kPrefix, options().keys - 1) + '\0',
                       .limit = limit,
                       .reverse = draw.Chance(0.5)};
  ORRERY_ASSIGN_OR_RETURN(const std::vector<KeyValue> pairs, txn->Scan(range, deadline));
  while (rows.size() > range.limit) rows.erase(range.reverse ? rows.begin() : std::prev(rows.end()));
  Rows found;
  for (const KeyValue& pair : pairs) found[pair.key] = pair.value;
  if (found != rows && difference_.empty()) {
    difference_ = "transaction " + ToString(txn->start()) + " scanned for " + std::to_string(range.limit) +
                  " rows, and did not find those of its snapshot and its own writes";
  }
  return txn->Rollback(deadline);
}

Status RereadWorkload::Recall(WorkloadClient& client, const Memory& memory, uint64_t detail, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const Rows rows, ReadAll(client, memory.at, detail, deadline));
  if (rows == memory.rows || !difference_.empty()) return Status::Ok();
  const auto what = [](const Rows& of, const Bytes& key) {
    const auto found = of.find(key);
    return found == of.end() ? std::string("nothing") : Printable(found->second, 24);
  };
  for (uint64_t key = 0; key < options().keys; ++key) {
    const Bytes name = Key(kPrefix, key);
    if (what(rows, name) == what(memory.rows, name)) continue;
    difference_ = "at timestamp " + ToString(memory.at) + " key " + name + " held " + what(memory.rows, name) +
                  ", and later " + what(rows, name);
    return Status::Ok();
  }
  difference_ = "at timestamp " + ToString(memory.at) + " other keys were found later";
  return Status::Ok();
}

Status RereadWorkload::ReadFinalState(WorkloadClient& client, Deadline deadline) {
  for (const std::deque<Memory>& memories : memories_) {
    for (const Memory& memory : memories) {
      const Status read = Recall(client, memory, memory.at.value(), deadline);
      if (read.code() != StatusCode::kInvalidArgument) ORRERY_RETURN_IF_ERROR(read.Wrap("final reads"));
    }
  }
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, client.transactions->Now(deadline));
  ORRERY_ASSIGN_OR_RETURN(const Rows rows, ReadAll(client, now, now.value(), deadline));
  NoteRows(now, TransactionalWorkload::Rows(), rows);
  return Status::Ok();
}

LawReport RereadWorkload::JudgeHistory() {
  return difference_.empty() ? LawReport::Holds() : LawReport::Broken("unrepeatable-read", difference_);
}

}  // namespace orrery
