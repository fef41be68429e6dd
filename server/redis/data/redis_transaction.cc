#include "server/redis/data/redis_transaction.h"
#include <algorithm>
#include "api/limits.h"
#include "runtime/base/tunable_size.h"
#include "server/redis/data/access.h"
#include "server/redis/data/dead_rows.h"
#include "server/redis/data/errors.h"

namespace orrery {
namespace {

/// Each unit of work between these two bounds moves the deadline back, by five minutes in all.
constexpr uint64_t kWorkWithinDeadline = 10'000;
constexpr uint64_t kWorkExtendingDeadline = kWorkWithinDeadline + 1'500'000;
constexpr Duration kExtensionPerWorkUnit = microseconds(200);
/// So does each value that was cut, by as much again: the store has read all of it.
constexpr uint64_t kHeadsExtendingDeadline = 6000;
constexpr Duration kExtensionPerCutHead = milliseconds(50);
/// Minutes of CPU. The embedded storage has no deadlines, and one command can name a large key a million times.
constexpr uint64_t kTransactionWorkMax = 200'000'000;
constexpr uint64_t kCheckedRowsMax = 4096;
constexpr size_t kScanSeekWork = 5;

Status InvalidRecordAt(const Bytes& place, const Status& why) {
  return RedisError("ERR invalid record at '" + Printable(place) + "': " + std::string(why.message()));
}

/// Every result of the storage passes through here: its refusals lack the kind that a Redis error begins with.
template <class StatusOrResult>
StatusOrResult FromStorage(StatusOrResult result) {
  if (result.code() != StatusCode::kInvalidArgument) return result;
  if constexpr (std::is_same_v<StatusOrResult, Status>) {
    return RedisError("ERR " + std::string(result.message()));
  } else {
    return FromStorage(result.status());
  }
}

/// The row that a hint means; nullopt if there is none. An element of a list is taken off `record`, so that the next
/// hint means its neighbor.
std::optional<Bytes> HintedRow(const RedisMemberHint& hint, RedisRecord& record) {
  if (record.type == RedisType::kString) return std::nullopt;
  Bytes row = RedisRows(hint.place, record.incarnation);
  if (hint.kind == RedisMemberHint::Kind::kNamed) return row.append(hint.member);
  if (record.type != RedisType::kList || record.count == 0 || record.end != 0) return std::nullopt;
  --record.count;
  const bool left = hint.kind == RedisMemberHint::Kind::kNextFromLeft;
  return row.append(NumberBytes(left ? record.first++ : record.first + record.count));
}

}  // namespace

bool RedisKeyUse::IsValid() const {
  const auto is_place = [](const Bytes& place) { return ParseRedisPlace(place).has_value(); };
  return std::ranges::all_of(written, is_place) &&
         std::ranges::all_of(read, is_place, &RedisVersions::value_type::first);
}

Status RedisTransaction::CheckLimits() const {
  ORRERY_RETURN_IF_ERROR(no_room_);
  return work_ > kTransactionWorkMax ? RedisError("ERR the command reads too much data for one transaction")
                                     : Status::Ok();
}

Status RedisTransaction::CountRow(size_t bytes) {
  const size_t units = WorkOfBytes(bytes);
  work_ += units;
  if (work_ > kWorkWithinDeadline && work_ <= kWorkExtendingDeadline) {
    deadline_ = Deadline::After(deadline_.at(), kExtensionPerWorkUnit * static_cast<int64_t>(units));
  }
  // Whatever its command keeps of its rows, charged or not, it ends when the process runs out of memory.
  if (memory_ != nullptr && no_room_.ok()) {
    no_room_ = RedisMemoryError(
        memory_->CheckBuffer(std::max<size_t>(bytes, std::min(work_, kCheckedRowsMax) * kRedisRowOverheadBytes)));
  }
  if (no_room_.ok()) YieldAfterWork(units);
  return CheckLimits();
}

Status RedisTransaction::CountWrite(const Bytes& key, ByteView value) {
  if (lists_changes_ && RedisDataSpan().Contains(key) && RedisRecordPlace(key).value_or(key) == key) {
    PushInSlices(changes_, {.key = key, .value = Bytes(RedisRecordHead(value))});
  }
  if (listed_writes_ != nullptr && RedisDataSpan().Contains(key)) {
    if (const std::optional<ByteView> place = RedisRecordPlace(key)) listed_writes_->emplace(*place);
  }
  const size_t bytes = key.size() + value.size();
  written_bytes_ += bytes + kRedisRowOverheadBytes;
  if (no_room_.ok()) no_room_ = ChargeRedisMemory(for_writes_, written_bytes_);
  return CountRow(bytes);
}

size_t RedisTransaction::Save() const {
  return transaction_ == nullptr ? 0 : transaction_->Save();
}

void RedisTransaction::ReturnTo(size_t savepoint) {
  if (transaction_ != nullptr) transaction_->ReturnTo(savepoint);
  for (; !events_.empty() && event_savepoints_.back() > savepoint; event_savepoints_.pop_back()) {
    events_.pop_back();
    YieldAfterWork();
  }
}

void RedisTransaction::AddEvent(const Bytes& place, char kind, std::string name) {
  written_bytes_ += place.size() + kRedisRowOverheadBytes;
  if (no_room_.ok()) no_room_ = ChargeRedisMemory(for_writes_, written_bytes_);
  PushInSlices(events_, {.place = place, .kind = kind, .name = std::move(name), .number = events_.size()});
  event_savepoints_.push_back(Save());
  ORRERY_ASSERT(event_savepoints_.size() == events_.size());
}

Status RedisTransaction::WriteEvents() {
  ORRERY_RETURN_IF_ERROR(CheckLimits());
  for (const RedisEvent& event : events_) {
    const Bytes row = RedisEventRow(event);
    if (row.size() <= kKeyBytesMax) ORRERY_RETURN_IF_ERROR(FromStorage(transaction_->Erase(row, deadline_)));
    YieldAfterWork(WorkOfBytes(row.size()));
  }
  return Status::Ok();
}

void RedisTransaction::NoteWritten(RecordWrite write) {
  if (trace_ != nullptr) {
    if (!trace_->writes.empty() && trace_->writes.back().place == write.place) trace_->writes.pop_back();
    PushInSlices(trace_->writes, RecordWrite(write));
  }
  written_.insert(std::move(write.place));
}

void RedisTransaction::Squash(size_t savepoint) {
  // It passes over all writes since the savepoint, so it waits until they have doubled.
  constexpr TunableSize kSquashedBytesMin("size.redis.squashed_bytes", size_t{4} << 20);
  const size_t added = written_bytes_ - squashed_bytes_;
  if (transaction_ == nullptr || added < squashed_bytes_ || !kSquashedBytesMin.ReachedBy(added)) return;
  transaction_->Squash(savepoint, [this](ByteView key, ByteView value) {
    written_bytes_ -= key.size() + value.size() + kRedisRowOverheadBytes;
  });
  const size_t last = Save();
  for (size_t i = event_savepoints_.size(); i > 0 && event_savepoints_[i - 1] > last; --i)
    event_savepoints_[i - 1] = last;
  squashed_bytes_ = written_bytes_;
  if (no_room_.ok()) no_room_ = ChargeRedisMemory(for_writes_, written_bytes_);
}

Status RedisTransaction::Hold(size_t bytes) {
  return bytes <= for_steps_.bytes() ? Status::Ok() : ChargeRedisMemory(for_steps_, bytes);
}

Status RedisTransaction::Begin() {
  if (transaction_ != nullptr) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(transaction_, FromStorage(storage_.Begin(deadline_)));
  return reserves_ == nullptr ? Status::Ok() : transaction_->Reserve(*reserves_, &deadline_);
}

bool RedisTransaction::BeginUntimed() {
  ORRERY_ASSERT(!begun());
  transaction_ = storage_.BeginUntimed();
  return is_untimed_ = begun();
}

void RedisTransaction::NoteRead(const Bytes& place) {
  if (!is_untimed_) read_.insert(place);
  if (listed_reads_ != nullptr && RedisDataSpan().Contains(place)) listed_reads_->try_emplace(place, 0);
}

Status RedisTransaction::MayRead(const Bytes& row) const {
  return limits_ == nullptr ? Status::Ok() : CheckRedisRow(*limits_, row, kMayRead);
}

Status RedisTransaction::MayWrite(const Bytes& row) const {
  return limits_ == nullptr ? Status::Ok() : CheckRedisRow(*limits_, row, kMayWrite);
}

Result<Timestamp> RedisTransaction::Start() {
  ORRERY_RETURN_IF_ERROR(Begin());
  if (is_untimed_) return Status(StatusCode::kNotLeader, {});
  return transaction_->start();
}

Result<uint64_t> RedisTransaction::NowMs() {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, Start());
  return PhysicalMs(start);
}

Status RedisTransaction::Expect(const std::vector<Bytes>& places) {
  if (places.empty()) return Status::Ok();
  ORRERY_RETURN_IF_ERROR(Begin());
  return FromStorage(transaction_->Prefetch(places, storage_.HeadBytes(), deadline_));
}

Status RedisTransaction::PrefetchMembers(const std::vector<RedisMemberHint>& hints) {
  ORRERY_ASSERT(written_.empty());
  std::map<ByteView, RedisRecord> records;
  std::vector<Bytes> stored;
  for (const RedisMemberHint& hint : hints) {
    YieldAfterWork(WorkOfBytes(hint.place.size() + hint.member.size()));
    if (!begun() || !transaction_->IsCached(hint.place)) continue;
    const auto [record, first] = records.try_emplace(hint.place);
    if (first) {
      ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> bytes, FromStorage(transaction_->Get(hint.place, deadline_)));
      // A missing or invalid record stays a string, which has no members.
      Result<std::optional<RedisRecord>> decoded = Decode(hint.place, bytes, false);
      if (decoded.ok() && *decoded) record->second = std::move(**decoded);
      Bytes().swap(record->second.value);
    }
    std::optional<Bytes> row = HintedRow(hint, record->second);
    if (row && row->size() <= kKeyBytesMax) stored.push_back(*std::move(row));
  }
  return Expect(stored);
}

Result<std::optional<RedisRecord>> RedisTransaction::Decode(const Bytes& place, std::optional<Bytes> bytes,
                                                            bool relies) {
  if (!bytes) return std::optional<RedisRecord>();
  YieldAfterWork(WorkOfBytes(bytes->size()));
  Result<RedisRecord> record = TakeRedisRecord(*std::move(bytes));
  if (!record.ok()) return InvalidRecordAt(place, record.status());
  if (record->ends_ms() != UINT64_MAX) {
    ORRERY_ASSIGN_OR_RETURN(const Timestamp start, Start());
    if (record->ends_ms() <= PhysicalMs(start)) return std::optional<RedisRecord>();
    // Nobody else can see its own writes expire before its commit.
    if (relies && record->changed != start.value()) CommitBefore(record->ends_ms());
  }
  if (listed_reads_ != nullptr) {
    // A change to a stream's groups keeps its version, so no version shows that what was read of it is still current.
    const uint64_t version = record->type == RedisType::kStream ? UINT64_MAX : record->changed;
    if (const auto listed = listed_reads_->find(place); listed != listed_reads_->end()) listed->second = version;
  }
  return std::optional(std::move(record).value());
}

Result<std::optional<RedisRecord>> RedisTransaction::Find(const Bytes& place) {
  ORRERY_RETURN_IF_ERROR(MayRead(place));
  ORRERY_RETURN_IF_ERROR(Begin());
  NoteRead(place);
  ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> bytes, GetRow(place));
  Result<std::optional<RedisRecord>> record = Decode(place, std::move(bytes), true);
  if (record.ok()) ++(record->has_value() ? lookups_.hits : lookups_.misses);
  return record;
}

Status RedisTransaction::CompleteHead(const Bytes& place, Bytes& head, uint32_t head_bytes) {
  if (head.size() != head_bytes) return Status::Ok();
  if (++heads_cut_ <= kHeadsExtendingDeadline) deadline_ = Deadline::After(deadline_.at(), kExtensionPerCutHead);
  if (head.front() == static_cast<char>(RedisType::kString)) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> whole, GetRow(place));
  head = std::move(whole).value_or(Bytes());
  return Status::Ok();
}

Result<std::map<Bytes, Bytes>> RedisTransaction::GetHeads(const std::vector<Bytes>& places) {
  for (const Bytes& place : places) ORRERY_RETURN_IF_ERROR(CountRow(place.size()));
  const uint32_t head_bytes = storage_.HeadBytes();
  ORRERY_ASSIGN_OR_RETURN(auto found, FromStorage(transaction_->BatchGetHeads(places, head_bytes, 0, deadline_)));
  for (auto& [place, head] : found) {
    ORRERY_RETURN_IF_ERROR(CountRow(head.size()));
    ORRERY_RETURN_IF_ERROR(CompleteHead(place, head, head_bytes));
  }
  return found;
}

Result<RedisTransaction::Heads> RedisTransaction::ScanHeads(RedisRange range) {
  range.head_bytes = storage_.HeadBytes();
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, Scan(range));
  const bool ended = ReachedEnd(range, rows);
  for (KeyValue& row : rows) {
    if (row.value.size() != range.head_bytes) continue;
    YieldAfterWork(WorkOfBytes(4 * row.key.size()));
    const std::optional<RedisPlaceParts> parts = ParseRedisPlace(row.key);
    if (parts && parts->rest.empty()) ORRERY_RETURN_IF_ERROR(CompleteHead(row.key, row.value, range.head_bytes));
  }
  return Heads{.rows = std::move(rows), .ended = ended};
}

Result<std::map<Bytes, RedisRecord>> RedisTransaction::FindAll(const std::vector<Bytes>& places, Need need) {
  ORRERY_RETURN_IF_ERROR(Begin());
  std::map<Bytes, RedisRecord> records;
  const TrashOnExit free_records(trash_, records);
  size_t held_bytes = 0;
  const auto add = [&](const Bytes& place, Bytes bytes) -> Status {
    Result<std::optional<RedisRecord>> decoded = Decode(place, std::move(bytes), need != Need::kRemoval);
    if (!decoded.ok() && need != Need::kRemoval) return decoded.status();
    std::optional<RedisRecord> record = std::move(decoded).value_or(RedisRecord());
    if (record && need != Need::kValues) Bytes().swap(record->value);
    const size_t size = record ? record->value.size() : 0;
    if (record && records.emplace(place, *std::move(record)).second) held_bytes += size;
    return Hold(held_bytes);
  };
  for (size_t next = 0; next < places.size();) {
    std::vector<Bytes> others;
    for (; next < places.size() && others.size() < kRedisRowsPerRead; ++next) {
      const Bytes& place = places[next];
      YieldAfterWork(1 + WorkOfBytes(place.size()));
      ORRERY_RETURN_IF_ERROR(MayRead(place));
      NoteRead(place);
      if (!records.contains(place)) others.push_back(place);
    }
    if (others.empty()) continue;
    ORRERY_ASSIGN_OR_RETURN(auto found, need == Need::kValues ? GetRows(others, held_bytes) : GetHeads(others));
    for (auto& [place, bytes] : found) ORRERY_RETURN_IF_ERROR(add(place, std::move(bytes)));
  }
  lookups_.hits += records.size();
  lookups_.misses += places.size() - records.size();
  return records;
}

Result<std::vector<Bytes>> RedisTransaction::FindChanged(const RedisVersions& versions) {
  std::vector<Bytes> places;
  if (versions.empty()) return places;
  for (const auto& [place, changed] : versions) PushInSlices(places, place);
  ORRERY_ASSIGN_OR_RETURN(auto found, FindAll(places, Need::kHeads));
  const TrashOnExit free_found(trash_, found, places);
  std::vector<Bytes> differing;
  for (const auto& [place, changed] : versions) {
    YieldAfterWork();
    const auto record = found.find(place);
    if ((record == found.end() ? 0 : record->second.changed) != changed) PushInSlices(differing, place);
  }
  return differing;
}

Status RedisTransaction::Vacate(const Bytes& place) {
  ORRERY_RETURN_IF_ERROR(MayWrite(place));
  if (!written_.contains(place)) return Status::Ok();
  const Restriction own_reads(*this, nullptr);  // What follows stays within the key, and tells nothing of it.
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> bytes, GetRow(place));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> old, Decode(place, bytes, false));
  return old && old->has_rows() ? Remove(place, *old) : Status::Ok();
}

Status RedisTransaction::Put(const Bytes& place, RedisRecord& record) {
  ORRERY_RETURN_IF_ERROR(record.has_rows() ? MayWrite(place) : Vacate(place));
  const Restriction own_reads(*this, nullptr);
  ORRERY_RETURN_IF_ERROR(Begin());
  // Its pages must not become those of the next string that this transaction makes there.
  if (record.is_paged() && record.expires_ms != 0 && record.expires_ms <= PhysicalMs(transaction_->start())) {
    return Remove(place, record);
  }
  record.changed = transaction_->start().value();
  // The record that was read may not have matched its rows.
  if (const Status valid = ValidateRedisRecord(record); !valid.ok()) return InvalidRecordAt(place, valid);
  if (record.type == RedisType::kList || record.type == RedisType::kSortedSet || record.type == RedisType::kStream) {
    const RedisDigest key = RedisDigestOf(place);
    if (pushed_.empty() || pushed_.back() != key) pushed_.push_back(key);
  }
  YieldAfterWork(WorkOfBytes(record.value.size()));
  NoteWritten({.place = place, .expires = record.expires_ms != 0});
  return PutRow(place, EncodeRedisRecord(record));
}

Status RedisTransaction::Remove(const Bytes& place, const RedisRecord& record) {
  ORRERY_RETURN_IF_ERROR(MayWrite(place));
  NoteWritten({.place = place, .is_removal = true});
  if (record.has_rows() && record.incarnation == transaction_->start().value()) {
    // This transaction has made it, and may make another one under the same name and number.
    for (const char kind : kRedisRowKinds) {
      RedisRange range = RowsOf(place, record, kind);
      range.keys_only = true;
      ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, Scan(range));
      const TrashOnExit free_rows(trash(), rows);
      for (const KeyValue& row : rows) ORRERY_RETURN_IF_ERROR(EraseRow(row.key));
    }
  }
  if (record.type == RedisType::kStream) pushed_.push_back(RedisDigestOf(place));  // It ends a blocked XREADGROUP.
  return EraseRow(place);
}

Result<std::optional<Bytes>> RedisTransaction::GetRow(const Bytes& key) {
  ORRERY_RETURN_IF_ERROR(MayRead(key));
  ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> value, FromStorage(transaction_->Get(key, deadline_)));
  ORRERY_RETURN_IF_ERROR(CountRow(key.size() + (value ? value->size() : 0)));
  return value;
}

/// Nobody knows their sizes before, so only as many are read whole at once as would fit if all had the largest.
Result<std::map<Bytes, Bytes>> RedisTransaction::GetRows(const std::vector<Bytes>& keys, size_t held_bytes) {
  constexpr TunableSize kWholeRowsMax("size.redis.whole_rows", 64);
  constexpr uint32_t kFirstReadBytes = uint32_t{4} << 20;
  for (const Bytes& key : keys) {
    ORRERY_RETURN_IF_ERROR(MayRead(key));
    ORRERY_RETURN_IF_ERROR(CountRow(key.size()));
  }
  const size_t room = memory_ == nullptr ? SIZE_MAX : memory_->share() / 4;
  const size_t at_once = kWholeRowsMax.Cap(std::max<size_t>(1, room / kValueBytesMax));
  std::map<Bytes, Bytes> found;
  const auto keep = [&](std::map<Bytes, Bytes>& rows) -> Status {
    for (const auto& [key, value] : rows) {
      held_bytes += value.size();
      ORRERY_RETURN_IF_ERROR(CountRow(value.size()));
    }
    found.empty() ? found.swap(rows) : found.merge(rows);
    return Hold(held_bytes);
  };
  const auto read_whole = [&](const std::vector<Bytes>& some) -> Status {
    ORRERY_ASSIGN_OR_RETURN(auto rows, FromStorage(transaction_->BatchGet(some, deadline_)));
    return keep(rows);
  };
  if (keys.size() <= at_once) {
    ORRERY_RETURN_IF_ERROR(read_whole(keys));
    return found;
  }
  const uint32_t head_bytes = storage_.HeadBytes();
  ORRERY_ASSIGN_OR_RETURN(auto heads,
                          FromStorage(transaction_->BatchGetHeads(keys, head_bytes, kFirstReadBytes, deadline_)));
  std::vector<std::vector<Bytes>> cut;
  std::erase_if(heads, [&](const auto& row) {
    if (row.second.size() != head_bytes) return false;
    if (cut.empty() || cut.back().size() == at_once) cut.emplace_back();
    cut.back().push_back(row.first);
    return true;
  });
  ORRERY_RETURN_IF_ERROR(keep(heads));
  for (const std::vector<Bytes>& some : cut) ORRERY_RETURN_IF_ERROR(read_whole(some));
  return found;
}

Status RedisTransaction::PutRow(const Bytes& key, Bytes value) {
  ORRERY_RETURN_IF_ERROR(MayWrite(key));
  ORRERY_RETURN_IF_ERROR(Begin());
  ORRERY_RETURN_IF_ERROR(CountWrite(key, value));
  return FromStorage(transaction_->Put(key, std::move(value), deadline_));
}

Status RedisTransaction::PutUpkeepRow(const Bytes& key, Bytes value) {
  const size_t bytes = key.size() + value.size();
  ORRERY_RETURN_IF_ERROR(PutRow(key, std::move(value)));
  transaction_->AllowBytesOnFullDisk(bytes);
  return Status::Ok();
}

Status RedisTransaction::EraseRow(const Bytes& key) {
  ORRERY_RETURN_IF_ERROR(MayWrite(key));
  ORRERY_RETURN_IF_ERROR(CountWrite(key, {}));
  return FromStorage(transaction_->Erase(key, deadline_));
}

Result<std::vector<KeyValue>> RedisTransaction::Scan(const RedisRange& range) {
  if (limits_ != nullptr) ORRERY_RETURN_IF_ERROR(CheckRedisRange(*limits_, range));
  ORRERY_RETURN_IF_ERROR(Begin());
  trash_.Free();
  std::vector<KeyValue> all;
  const TrashOnExit free_all(trash_, all);
  size_t bytes = 0;
  RedisRange left = range;
  while (all.size() < range.limit && bytes < range.bytes_enough && left.begin < left.end) {
    ORRERY_RETURN_IF_ERROR(Hold(bytes + all.size() * kRedisRowOverheadBytes));
    left.limit = std::min(range.limit - static_cast<uint32_t>(all.size()), kScanPairsMax);
    left.bytes_enough = std::min(range.bytes_enough - bytes, kAnswerBytesMax);
    ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> page, FromStorage(transaction_->Scan(left, deadline_)));
    CountWork(kScanSeekWork);
    const bool ended = ReachedEnd(left, page);
    for (KeyValue& row : page) {
      bytes += row.key.size() + row.value.size();
      ORRERY_RETURN_IF_ERROR(CountRow(row.key.size() + row.value.size()));
      PushInSlices(all, std::move(row));
    }
    if (ended) break;
    left.reverse ? left.end = all.back().key : left.begin = all.back().key + '\0';
  }
  return all;
}

RedisRange RowsOf(const Bytes& place, const RedisRecord& record, char kind) {
  return {.begin = RedisRows(place, record.incarnation, kind), .end = RedisRows(place, record.incarnation + 1, kind)};
}

Status RedisTransaction::PassGates() {
  if (gates_.empty()) return Status::Ok();
  RedisCommitId commit = begun() ? transaction_->CommitId() : RedisCommitId();
  // Under a reserved record, members are written without a look at what was rolled back there.
  const std::optional<RedisEvent> event = ParseRedisEventRow(commit.key);
  const Bytes place = event ? event->place : Bytes(RedisRecordPlace(commit.key).value_or(ByteView()));
  if (read_.contains(place)) commit.key = place;
  for (RedisCommitGate* gate : gates_) gate->Ask(commit);
  for (RedisCommitGate* gate : gates_) ORRERY_RETURN_IF_ERROR(gate->Await());
  return Status::Ok();
}

Status RedisTransaction::Commit() {
  if (!events_.empty() && storage_.replicated()) ORRERY_RETURN_IF_ERROR(WriteEvents());
  ORRERY_RETURN_IF_ERROR(PassGates());
  if (transaction_ == nullptr) return Status::Ok();
  std::vector<Bytes> read;
  const TrashOnExit free_read(trash_, read);
  for (const Bytes& place : read_) {
    // Nobody can write a longer key, and the command that named it must not fail the others.
    if (place.size() <= kKeyBytesMax) PushInSlices(read, place);
    YieldAfterWork(WorkOfBytes(place.size()));
  }
  const bool is_bounded = !ignores_expiries_ && first_expiry_ms_ <= PhysicalMs(Timestamp(UINT64_MAX));
  const Timestamp latest = is_bounded ? MakeTimestamp(first_expiry_ms_, 0).Previous() : Timestamp();
  return FromStorage(transaction_->Commit(read, latest, deadline_));
}

void RedisTransaction::Release() {
  trash_.Free();
  ClearInSlices(read_);
  ClearInSlices(written_);
  ClearInSlices(changes_);
  ClearInSlices(events_);
  if (transaction_ != nullptr) transaction_->Release();
  for_writes_.Clear();
  for_steps_.Clear();
}

}  // namespace orrery
