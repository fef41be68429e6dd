#include "cli/backup/record_sorter.h"

#include <algorithm>

#include "api/limits.h"

// In a run: record := key_bytes:u32 value_bytes:u32 key value
namespace orrery::cli {
namespace {

constexpr size_t kRecordHeadBytes = 8;
constexpr size_t kReadAheadBytes = size_t{64} << 10;
constexpr size_t kWriteBehindBytes = size_t{1} << 20;
static_assert(kRecordHeadBytes + kKeyBytesMax <= kReadAheadBytes);

}  // namespace

class RecordSorter::RunWriter {
 public:
  explicit RunWriter(SpillFile& file) : file_(file), begin_(file.size_bytes()) {}

  /// An error is kept for Finish.
  void Add(ByteView key, ByteView value) {
    Encoder encoder(pending_);
    encoder.Fixed32(static_cast<uint32_t>(key.size())).Fixed32(static_cast<uint32_t>(value.size())).Raw(key).Raw(value);
    if (pending_.size() >= kWriteBehindBytes) Flush();
  }
  Result<Run> Finish() {
    Flush();
    ORRERY_RETURN_IF_ERROR(status_);
    return Run{.begin = begin_, .end = file_.size_bytes()};
  }

 private:
  void Flush() {
    if (status_.ok()) status_ = file_.Append(pending_);
    pending_.clear();
  }

  SpillFile& file_;
  uint64_t begin_;
  Bytes pending_;
  Status status_;
};

/// Walks a run. A large value stays in the file until it is asked for, so that many cursors take little memory.
class RecordSorter::Cursor {
 public:
  Cursor(const SpillFile& file, Run run) : file_(&file), next_(run.begin), end_(run.end) {}

  /// False at the end.
  Result<bool> Advance() {
    if (next_ == end_) return false;
    const uint64_t at = next_;
    if (!Holds(at, std::min<uint64_t>(kRecordHeadBytes + kKeyBytesMax, end_ - at))) {
      window_at_ = at;
      window_.resize(std::min<uint64_t>(kReadAheadBytes, end_ - at));
      ORRERY_RETURN_IF_ERROR(file_->ReadAt(at, window_));
    }
    Decoder head(View(at, kRecordHeadBytes));
    key_bytes_ = head.Fixed32();
    value_bytes_ = head.Fixed32();
    key_at_ = at + kRecordHeadBytes;
    next_ = key_at_ + key_bytes_ + value_bytes_;
    if (key_bytes_ <= kKeyBytesMax && value_bytes_ <= kValueBytesMax && next_ <= end_) return true;
    return Status(StatusCode::kCorruption, "a temporary file in " + file_->directory() + " is damaged");
  }
  ByteView key() const { return View(key_at_, key_bytes_); }
  /// May point into `spare`.
  Result<ByteView> Value(Bytes& spare) const {
    const uint64_t at = key_at_ + key_bytes_;
    if (Holds(at, value_bytes_)) return View(at, value_bytes_);
    spare.resize(value_bytes_);
    ORRERY_RETURN_IF_ERROR(file_->ReadAt(at, spare));
    return ByteView(spare);
  }

 private:
  bool Holds(uint64_t at, uint64_t bytes) const { return at + bytes <= window_at_ + window_.size(); }
  ByteView View(uint64_t at, size_t bytes) const { return ByteView(window_).substr(at - window_at_, bytes); }

  const SpillFile* file_;
  uint64_t next_;
  uint64_t end_;
  Bytes window_;
  uint64_t window_at_ = 0;
  uint64_t key_at_ = 0;
  uint32_t key_bytes_ = 0;
  uint32_t value_bytes_ = 0;
};

class RecordSorter::Merge {
 public:
  Status Open(const SpillFile& file, std::span<const Run> runs) {
    for (const Run& run : runs) {
      cursors_.emplace_back(file, run);
      ORRERY_RETURN_IF_ERROR(Enqueue(cursors_.size() - 1));
    }
    return Status::Ok();
  }

  Result<bool> Next(Visit visit) {
    if (heap_.empty()) return false;
    const Cursor& first = cursors_[heap_.front()];
    key_ = first.key();
    ORRERY_ASSIGN_OR_RETURN(const ByteView value, first.Value(spare_));
    visit(key_, value);
    while (!heap_.empty() && cursors_[heap_.front()].key() == key_) {
      std::pop_heap(heap_.begin(), heap_.end(), ComesLater{&cursors_});
      const size_t index = heap_.back();
      heap_.pop_back();
      ORRERY_RETURN_IF_ERROR(Enqueue(index));
    }
    return true;
  }

 private:
  /// Of equal keys, that of the newest run comes first.
  struct ComesLater {
    bool operator()(size_t a, size_t b) const {
      const int order = (*cursors)[a].key().compare((*cursors)[b].key());
      return order != 0 ? order > 0 : a < b;
    }
    const std::vector<Cursor>* cursors;
  };

  Status Enqueue(size_t index) {
    ORRERY_ASSIGN_OR_RETURN(const bool has_record, cursors_[index].Advance());
    if (!has_record) return Status::Ok();
    heap_.push_back(index);
    std::push_heap(heap_.begin(), heap_.end(), ComesLater{&cursors_});
    return Status::Ok();
  }

  std::vector<Cursor> cursors_;
  std::vector<size_t> heap_;
  Bytes key_;
  Bytes spare_;
};

RecordSorter::RecordSorter(SpillFile file, const SorterOptions& options) : file_(std::move(file)), options_(options) {
  ORRERY_ASSERT(options.fan_in >= 2 && options.run_bytes <= size_t{1} << 30);
  buffer_.reserve(options.run_bytes);
}

RecordSorter::~RecordSorter() = default;

Status RecordSorter::Add(ByteView key, ByteView value) {
  const size_t bytes = buffer_.size() + key.size() + value.size() + (entries_.size() + 1) * sizeof(Entry);
  if (bytes > options_.run_bytes) ORRERY_RETURN_IF_ERROR(Spill());
  entries_.push_back({.offset = static_cast<uint32_t>(buffer_.size()),
                      .key_bytes = static_cast<uint32_t>(key.size()),
                      .value_bytes = static_cast<uint32_t>(value.size())});
  buffer_.append(key).append(value);
  return Status::Ok();
}

Status RecordSorter::Spill() {
  if (entries_.empty()) return Status::Ok();
  const ByteView all = buffer_;
  const auto key_of = [all](const Entry& entry) { return all.substr(entry.offset, entry.key_bytes); };
  std::sort(entries_.begin(), entries_.end(), [&](const Entry& a, const Entry& b) {
    const int order = key_of(a).compare(key_of(b));
    return order != 0 ? order < 0 : a.offset < b.offset;
  });
  RunWriter writer(file_);
  for (size_t i = 0; i < entries_.size(); ++i) {
    const Entry& entry = entries_[i];
    if (i + 1 < entries_.size() && key_of(entries_[i + 1]) == key_of(entry)) continue;
    writer.Add(key_of(entry), all.substr(entry.offset + entry.key_bytes, entry.value_bytes));
  }
  ORRERY_ASSIGN_OR_RETURN(const Run run, writer.Finish());
  runs_.push_back(run);
  buffer_.clear();
  entries_.clear();
  return Status::Ok();
}

Status RecordSorter::MergePass() {
  ORRERY_ASSIGN_OR_RETURN(SpillFile longer, SpillFile::Create(file_.directory()));
  std::vector<Run> merged;
  for (size_t first = 0; first < runs_.size(); first += options_.fan_in) {
    Merge merge;
    const size_t count = std::min(options_.fan_in, runs_.size() - first);
    ORRERY_RETURN_IF_ERROR(merge.Open(file_, std::span(runs_).subspan(first, count)));
    RunWriter writer(longer);
    for (bool more = true; more;) {
      ORRERY_ASSIGN_OR_RETURN(more, merge.Next([&](ByteView key, ByteView value) { writer.Add(key, value); }));
    }
    ORRERY_ASSIGN_OR_RETURN(const Run run, writer.Finish());
    merged.push_back(run);
  }
  file_ = std::move(longer);
  runs_ = std::move(merged);
  return Status::Ok();
}

Status RecordSorter::Finish() {
  ORRERY_RETURN_IF_ERROR(Spill());
  buffer_.shrink_to_fit();
  entries_.shrink_to_fit();
  while (runs_.size() > options_.fan_in) ORRERY_RETURN_IF_ERROR(MergePass());
  merge_ = std::make_unique<Merge>();
  return merge_->Open(file_, runs_);
}

Result<bool> RecordSorter::Next(Visit visit) {
  ORRERY_ASSERT(merge_ != nullptr);
  return merge_->Next(visit);
}

}  // namespace orrery::cli
