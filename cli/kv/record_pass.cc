#include "cli/kv/record_pass.h"

#include <algorithm>
#include <vector>

#include "cli/common/output.h"
#include "cli/common/progress.h"
#include "runtime/clock.h"
#include "runtime/fiber/task_group.h"
#include "runtime/runtime.h"

namespace orrery::cli {
namespace {

/// Records beyond this wait, however small their number; one alone may be larger. About what slow stores write in a
/// second: each record has to be answered within the timeout.
constexpr size_t kBytesUnderWayMax = size_t{2} << 20;

constexpr size_t kSortedBytesMax = size_t{2} << 20;
constexpr size_t kRecordOverheadBytes = 256;

size_t SizeOf(const Record& record) {
  return kRecordOverheadBytes + record.key.size() + record.value.size();
}

/// A record that is too large is named by its key, like one that the cluster refuses.
Status ReadError(const Status& status, const std::string& path) {
  return status.code() == StatusCode::kTooLarge ? status : status.Wrap(path);
}

/// Reads ahead and sorts, so that a batch holds neighbouring keys and goes to few regions. Records with the same key
/// keep their order.
class SortingReader {
 public:
  /// With a `bytes_max` of 0 it does not read ahead. `reader` outlives it.
  SortingReader(RecordReader& reader, size_t bytes_max) : reader_(reader), bytes_max_(bytes_max) {}

  Result<std::optional<Record>> Next() {
    if (sorted_.empty()) ORRERY_RETURN_IF_ERROR(Fill());
    if (sorted_.empty()) return std::optional<Record>();
    std::optional<Record> first = std::move(sorted_.front());
    sorted_.pop_front();
    return first;
  }

 private:
  Status Fill() {
    for (size_t bytes = 0; !has_ended_ && bytes <= bytes_max_;) {
      ORRERY_ASSIGN_OR_RETURN(std::optional<Record> record, reader_.Next());
      has_ended_ = !record;
      if (record) bytes += SizeOf(sorted_.emplace_back(*std::move(record)));
    }
    std::ranges::stable_sort(sorted_, {}, &Record::key);
    return Status::Ok();
  }

  RecordReader& reader_;
  const size_t bytes_max_;
  std::deque<Record> sorted_;
  bool has_ended_ = false;
};

}  // namespace

Result<uint64_t> RecordPass::Count() {
  ORRERY_ASSIGN_OR_RETURN(TextInput input, TextInput::Open(options_.path, session_.runtime.scheduler));
  if (!input.repeatable()) return 0;
  RecordReader reader(input, options_.format);
  for (uint64_t count = 0;; ++count) {
    const Result<std::optional<Record>> record = reader.Next();
    if (!record.ok()) return ReadError(record.status(), options_.path);
    if (!record->has_value()) return count;
  }
}

Status RecordPass::Run(const Work& work) {
  const auto one = [&work](std::span<const Record> records) {
    return work(records.front()).Wrap("key " + Printable(records.front().key));
  };
  return RunInBatches(one, 0);
}

Status RecordPass::RunInBatches(const BatchWork& work, size_t batch_bytes_max) {
  ORRERY_ASSIGN_OR_RETURN(const uint64_t total, Count());
  ORRERY_ASSIGN_OR_RETURN(TextInput input, TextInput::Open(options_.path, session_.runtime.scheduler));
  RecordReader reader(input, options_.format);
  // A record from a pipe must not wait for later ones.
  SortingReader records(reader, input.repeatable() && batch_bytes_max > 0 ? kSortedBytesMax : 0);
  Progress progress(what_, total);
  size_t workers = 0;
  TaskGroup tasks(session_.runtime.domain, "record", options_.concurrency);
  for (uint64_t ordinal = 0; error_.ok(); ++ordinal) {
    Result<std::optional<Record>> next = records.Next();
    if (!next.ok()) Note(ReadError(next.status(), options_.path));
    if (!next.ok() || !next->has_value()) break;
    AwaitTurn(**next);
    waiting_.push_back(std::move(**next));
    if (workers == options_.concurrency) continue;
    ++workers;
    tasks.Spawn({"record", ordinal}, [&] {
      while (!waiting_.empty()) {
        DoBatch(work, batch_bytes_max);
        progress.Update(records_, session_.runtime.clock.Now());
      }
      --workers;
    });
  }
  tasks.JoinAll();
  bytes_ = input.bytes();
  PrintWarnings(reader);
  return error_;
}

Status RecordPass::RunInOrder(const Work& work) {
  ORRERY_ASSIGN_OR_RETURN(TextInput input, TextInput::Open(options_.path, session_.runtime.scheduler));
  RecordReader reader(input, options_.format);
  for (;; ++records_) {
    const Result<std::optional<Record>> next = reader.Next();
    if (!next.ok()) return ReadError(next.status(), options_.path);
    if (!next->has_value()) break;
    ORRERY_RETURN_IF_ERROR(work(**next));
  }
  bytes_ = input.bytes();
  PrintWarnings(reader);
  return Status::Ok();
}

void RecordPass::PrintWarnings(const RecordReader& reader) const {
  for (const auto& [warning, line] : reader.warnings()) {
    Print(stderr, "orrery: warning: {}: line {}: {}\n", options_.path, line, warning);
  }
  if (reader.cut()) Print(stderr, "({} was cut short by a limit when it was made)\n", options_.path);
}

void RecordPass::AwaitTurn(const Record& record) {
  ended_.Await([&] {
    const bool fits = bytes_under_way_ == 0 || bytes_under_way_ + SizeOf(record) <= kBytesUnderWayMax;
    return fits && !keys_under_way_.contains(record.key);
  });
  keys_under_way_.insert(record.key);
  bytes_under_way_ += SizeOf(record);
}

void RecordPass::DoBatch(const BatchWork& work, size_t bytes_max) {
  std::vector<Record> batch;
  size_t bytes = 0;
  while (!waiting_.empty() && (batch.empty() || bytes + SizeOf(waiting_.front()) <= bytes_max)) {
    bytes += SizeOf(batch.emplace_back(std::move(waiting_.front())));
    waiting_.pop_front();
  }
  std::ranges::sort(batch, {}, &Record::key);
  // An error may have come while these waited for their turn.
  if (error_.ok()) {
    const Status status = work(batch);
    if (status.ok()) records_ += batch.size();
    Note(status);
  }
  for (const Record& record : batch) keys_under_way_.erase(record.key);
  bytes_under_way_ -= bytes;
  ended_.NotifyAll();
}

void RecordPass::Note(const Status& status) {
  const bool worse = status.code() == StatusCode::kUnknownOutcome && error_.code() != StatusCode::kUnknownOutcome;
  if (error_.ok() || worse) error_ = status;
}

}  // namespace orrery::cli
