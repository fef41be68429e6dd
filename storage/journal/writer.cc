#include "storage/journal/writer.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "runtime/base/assert.h"
#include "runtime/base/tunable_size.h"

namespace orrery::journal {
namespace {

constexpr uint64_t kSegmentsPerJournal = 32;
constexpr uint64_t kSegmentBytesMax = uint64_t{16} << 20;
/// Replaying a row takes about as long as replaying so many bytes of a large value.
constexpr uint64_t kRowWeight = 128;
/// Smaller journals are padded only to sectors, and so are not written directly.
constexpr uint64_t kDirectJournalBytesMin = uint64_t{8} << 20;
/// A sync is twice as fast where the file need not grow, so small groups extend it by this part of a segment.
constexpr TunableSize kExtensionsPerSegment("size.storage.journal.extensions", 32);
/// A checkpoint is due after a quarter of the segments. Files beyond these are left from a burst.
constexpr size_t kSpareFilesMax = kSegmentsPerJournal / 8 * 3;
constexpr size_t kSpareBufferBytesMax = size_t{4} << 20;

}  // namespace

uint64_t Writer::Segment::weight() const {
  return std::max(bytes, rows * kRowWeight);
}

Writer::Writer(Disk& disk, std::string folder, uint64_t bytes_max, Resumption resumption)
    : disk_(disk),
      folder_(std::move(folder)),
      salt_(resumption.salt),
      segment_bytes_(std::clamp(bytes_max / kSegmentsPerJournal, kDirectAlignment, kSegmentBytesMax)),
      block_bytes_(bytes_max >= kDirectJournalBytesMin ? kDirectAlignment : kSectorBytes),
      next_sequence_(resumption.sequence),
      segments_{{.start = {resumption.generation, resumption.sequence}}},
      files_(resumption.files.begin(), resumption.files.end()) {
  ORRERY_ASSERT(files_.empty() || files_.back() < resumption.generation);
  OpenGroup().bytes.append(resumption.payload.data(), resumption.payload.size());
  segments_.back().bytes += resumption.payload.size();
  CloseGroup();
}

void Writer::BeginSegment() {
  CloseGroup();
  closed_weight_ += segments_.back().weight();
  segments_.push_back({.start = {segments_.back().start.generation + 1, next_sequence_}});
}

Writer::Group& Writer::OpenGroup() {
  if (segments_.back().weight() >= segment_bytes_) BeginSegment();
  if (std::exchange(is_open_, true)) return groups_.back();
  Segment& segment = segments_.back();
  groups_.push_back({.at = {segment.start.generation, segment.bytes},
                     .sequence = next_sequence_++,
                     .bytes = std::exchange(spare_buffer_, Buffer())});
  groups_.back().bytes.assign(kGroupHeaderBytes, '\0');
  segment.bytes += kGroupHeaderBytes;
  return groups_.back();
}

void Writer::CloseGroup() {
  if (!std::exchange(is_open_, false)) return;
  Group& group = groups_.back();
  const uint64_t padded = (group.bytes.size() + block_bytes_ - 1) / block_bytes_ * block_bytes_;
  ORRERY_ASSERT(padded <= std::numeric_limits<uint32_t>::max());
  group.payload_bytes = static_cast<uint32_t>(group.bytes.size() - kGroupHeaderBytes);
  group.bytes.resize(padded, '\0');
  segments_.back().bytes = group.at.offset + padded;
}

Position Writer::Append(RecordKind kind, ByteView body, uint64_t rows) {
  Bytes head;
  Encoder(head).Fixed8(static_cast<uint8_t>(kind)).Varint(body.size());
  const std::lock_guard lock(mutex_);
  Group& group = OpenGroup();
  // With room for small records and the padding, or they would move a large one.
  if (const size_t needed = group.bytes.size() + head.size() + body.size(); needed > group.bytes.capacity()) {
    group.bytes.reserve(needed + 2 * block_bytes_);
  }
  const Position at = group.at + group.bytes.append(head.data(), head.size()).size();
  group.bytes.append(body.data(), body.size());
  segments_.back().bytes = at.offset + body.size();
  segments_.back().rows += rows;
  return at;
}

Status Writer::Sync() {
  const std::lock_guard writing(writing_);
  return WriteGroups();
}

Status Writer::Seal() {
  const std::lock_guard writing(writing_);
  if (has_unwritten()) ORRERY_RETURN_IF_ERROR(WriteGroups());
  return is_sealed_ ? failure_ : WriteGroups();
}

Status Writer::WriteGroups() {
  std::unique_lock lock(mutex_);
  if (groups_.empty()) OpenGroup();
  CloseGroup();
  for (size_t left = groups_.size(); left > 0 && failure_.ok(); --left) {
    Group& group = groups_.front();
    lock.unlock();
    failure_ = WriteGroup(group);
    lock.lock();
    if (!failure_.ok()) break;
    is_sealed_ = group.payload_bytes == 0;
    durable_end_ = group.at + group.bytes.size();
    durable_sequence_ = group.sequence;
    ++counts_.groups;
    counts_.bytes += group.bytes.size();
    if (group.bytes.capacity() <= kSpareBufferBytesMax) spare_buffer_ = std::move(group.bytes);
    groups_.pop_front();
  }
  return failure_;
}

Status Writer::WriteGroup(Group& group) {
  if (group.at.generation != file_generation_) ORRERY_RETURN_IF_ERROR(OpenSegment(group.at.generation));
  const ByteView bytes(group.bytes.data(), group.bytes.size());
  const GroupHeader header{.sequence = group.sequence,
                           .payload_bytes = group.payload_bytes,
                           .padded_bytes = static_cast<uint32_t>(bytes.size()),
                           .payload_checksum = Crc32c(bytes.substr(kGroupHeaderBytes, group.payload_bytes))};
  std::ranges::copy(EncodeGroupHeader(header, salt_, group.at), group.bytes.begin());
  ORRERY_RETURN_IF_ERROR(file_->WriteDirectlyAt(group.at.offset, bytes));
  if (const uint64_t end = group.at.offset + bytes.size(); end > file_bytes_) {
    // No more than the file has, so that a quiet store stays small.
    const uint64_t extension =
        std::min(end, segment_bytes_ / kExtensionsPerSegment.Get()) / block_bytes_ * block_bytes_;
    file_bytes_ = end;
    if (bytes.size() * 4 <= extension) {
      const Buffer zeros(extension, '\0');
      ORRERY_RETURN_IF_ERROR(file_->Reserve(end, {zeros.data(), zeros.size()}));
      file_bytes_ += extension;
      const std::lock_guard lock(mutex_);
      counts_.bytes += extension;
    }
  }
  return file_->Sync();
}

Status Writer::OpenSegment(uint64_t generation) {
  std::optional<uint64_t> spare;
  {
    const std::lock_guard lock(mutex_);
    if (!files_.empty() && files_.front() < free_before_) {
      spare = files_.front();
      files_.pop_front();
      ++counts_.recycled;
    }
    files_.push_back(generation);
    ++counts_.segments;
  }
  const std::string path = SegmentPath(folder_, generation);
  // A free file that has vanished is no loss.
  const Status renamed = spare ? disk_.Reuse(SegmentPath(folder_, *spare), path) : Status::Ok();
  if (renamed.code() != StatusCode::kNotFound) ORRERY_RETURN_IF_ERROR(renamed);
  ORRERY_ASSIGN_OR_RETURN(file_, disk_.Open(path, OpenMode::kCreate));
  ORRERY_ASSIGN_OR_RETURN(file_bytes_, file_->SizeBytes());
  file_generation_ = generation;
  return disk_.SyncDirectory(folder_);
}

Status Writer::Read(const Extent& extent, SegmentFiles& files, Bytes& out) const {
  uint64_t settled = UINT64_MAX;
  {
    const std::lock_guard lock(mutex_);
    if (extent.at.generation == durable_end_.generation) settled = durable_end_.offset;
    for (auto group = groups_.rbegin(); group != groups_.rend(); ++group) {
      if (extent.at < group->at) continue;
      const uint64_t offset = extent.at.offset - group->at.offset;
      ORRERY_ASSERT(extent.at.generation == group->at.generation && offset + extent.bytes <= group->bytes.size());
      out.append(group->bytes.data() + offset, extent.bytes);
      return Status::Ok();
    }
  }
  return files.Read(extent, out, settled);
}

uint64_t Writer::CutGroup() {
  const std::lock_guard lock(mutex_);
  CloseGroup();
  return next_sequence_;
}

Writer::Start Writer::FirstWithin(uint64_t weight_max) const {
  auto first = segments_.begin();
  for (uint64_t left = closed_weight_ + segments_.back().weight(); left > weight_max && first + 1 != segments_.end();
       ++first) {
    left -= first->weight();
  }
  return first->start;
}

Writer::Start Writer::CutTo(uint64_t weight_max) {
  const std::lock_guard lock(mutex_);
  if (segments_.back().weight() > weight_max) BeginSegment();
  return FirstWithin(weight_max);
}

Writer::Start Writer::StartWithin(uint64_t weight_max) const {
  const std::lock_guard lock(mutex_);
  return FirstWithin(weight_max);
}

Writer::Start Writer::StartOf(uint64_t generation) const {
  const std::lock_guard lock(mutex_);
  const uint64_t first = segments_.front().start.generation;
  return segments_.at(std::max(generation, first) - first).start;
}

Status Writer::Release(uint64_t generation, size_t spares_max) {
  std::vector<uint64_t> surplus;
  {
    const std::lock_guard lock(mutex_);
    ORRERY_ASSERT(generation <= segments_.back().start.generation);
    for (; segments_.front().start.generation < generation; segments_.pop_front()) {
      const Segment& freed = segments_.front();
      closed_weight_ -= freed.weight();
      // A reused file never shrinks, so in time each would be as large as the largest batch.
      if (freed.bytes > segment_bytes_ / 2 * 3 + block_bytes_ && std::erase(files_, freed.start.generation) > 0) {
        surplus.push_back(freed.start.generation);
      }
    }
    spares_max = std::min(spares_max, kSpareFilesMax);
    free_before_ = generation;
    for (; files_.size() > spares_max && files_[spares_max] < generation; files_.pop_front()) {
      surplus.push_back(files_.front());
    }
    if (spares_max == 0) Buffer().swap(spare_buffer_);
  }
  for (const uint64_t file : surplus) {
    const Status removed = disk_.Remove(SegmentPath(folder_, file));
    if (removed.code() != StatusCode::kNotFound) ORRERY_RETURN_IF_ERROR(removed);
  }
  return Status::Ok();
}

uint64_t Writer::weight() const {
  const std::lock_guard lock(mutex_);
  return closed_weight_ + segments_.back().weight();
}

bool Writer::has_unwritten() const {
  const std::lock_guard lock(mutex_);
  return !groups_.empty();
}

Position Writer::end() const {
  const std::lock_guard lock(mutex_);
  return {segments_.back().start.generation, segments_.back().bytes};
}

Position Writer::durable_end() const {
  const std::lock_guard lock(mutex_);
  return durable_end_;
}

uint64_t Writer::durable_sequence() const {
  const std::lock_guard lock(mutex_);
  return durable_sequence_;
}

size_t Writer::files() const {
  const std::lock_guard lock(mutex_);
  return files_.size();
}

WriterCounts Writer::counts() const {
  const std::lock_guard lock(mutex_);
  return counts_;
}

}  // namespace orrery::journal
