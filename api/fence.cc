#include "api/fence.h"

#include <fmt/core.h>

#include <algorithm>

#include "api/limits.h"

namespace orrery {
namespace {

/// The row key of the longest key, with room to spare.
constexpr size_t kFenceBorderBytesMax = 2 * kKeyBytesMax;

Status InvalidFence(std::string_view why) {
  return Status(StatusCode::kInvalidArgument, "fence: " + std::string(why));
}

Status ClosedBy(const Fence& fence) {
  return Status(StatusCode::kBusy, "the keys are closed by " + fence.ToString() + ": see `orrery restore --list`");
}

}  // namespace

const char* FencePhaseName(FencePhase phase) {
  switch (phase) {
    case FencePhase::kClosed: return "closed";
    case FencePhase::kFilling: return "filling";
    case FencePhase::kAborted: return "aborted";
    case FencePhase::kComplete: return "complete";
    case FencePhase::kOpen: return "open";
    case FencePhase::kDeleted: return "deleted";
    case FencePhase::kDropped: return "dropped";
  }
  ORRERY_UNREACHABLE("a fence in no phase");
}

bool Fence::Overlaps(ByteView begin, ByteView end) const {
  return std::any_of(ranges.begin(), ranges.end(), [&](const KeySpan& own) { return own.Overlaps(begin, end); });
}

bool Fence::Overlaps(const Fence& other) const {
  return std::any_of(ranges.begin(), ranges.end(),
                     [&](const KeySpan& own) { return other.Overlaps(own.begin, own.end); });
}

std::string Fence::ToString() const {
  return fmt::format("job {:016x} ({})", job, Printable(source, kSourceBytesMax));
}

Status Fence::Validate() const {
  if (job == 0) return InvalidFence("it names no job");
  if (phase < FencePhase::kClosed || phase > FencePhase::kDropped) return InvalidFence("the phase is unknown");
  if (phase >= FencePhase::kDeleted && job > kKeyspaceMax) return InvalidFence("there is no such keyspace");
  if (source.size() > kSourceBytesMax) return InvalidFence("the name of the source is too long");
  if (ranges.empty() || ranges.size() > kRangesMax) return InvalidFence("it has no range, or too many");
  ByteView before;
  for (const KeySpan& range : ranges) {
    if (range.begin < before || range.end <= range.begin) return InvalidFence("the ranges are empty or out of order");
    if (std::max(range.begin.size(), range.end.size()) > kFenceBorderBytesMax) return InvalidFence("a key is too long");
    before = range.end;
  }
  const bool has_timestamps = start != Timestamp() && start < commit;
  if (phase == FencePhase::kFilling && !has_timestamps) return InvalidFence("filling needs a start before a commit");
  return Status::Ok();
}

Fence DeletionFence(Keyspace keyspace, FencePhase phase) {
  ORRERY_ASSERT(phase >= FencePhase::kDeleted);
  ORRERY_ASSERT(keyspace != Keyspace());
  return {.job = keyspace.id,
          .phase = phase,
          .source = fmt::format("keyspace {}", keyspace.id),
          .ranges = {RowsOfKeyspace(KeyMode::kRaw, keyspace), RowsOfKeyspace(KeyMode::kTransactional, keyspace)}};
}

void EncodeFence(const Fence& fence, Encoder& encoder) {
  encoder.Fixed64(fence.job).Fixed8(static_cast<uint8_t>(fence.phase));
  encoder.Varint(fence.start.value()).Varint(fence.commit.value());
  encoder.LengthPrefixed(fence.source).Varint(fence.ranges.size());
  for (const KeySpan& range : fence.ranges) encoder.LengthPrefixed(range.begin).LengthPrefixed(range.end);
}

Result<Fence> DecodeFence(Decoder& decoder) {
  Fence fence;
  fence.job = decoder.Fixed64();
  fence.phase = static_cast<FencePhase>(decoder.Fixed8());
  fence.start = Timestamp(decoder.Varint());
  fence.commit = Timestamp(decoder.Varint());
  fence.source = decoder.LengthPrefixed();
  const uint64_t count = std::min<uint64_t>(decoder.Varint(), Fence::kRangesMax + 1);
  for (uint64_t i = 0; i < count; ++i) {
    KeySpan& range = fence.ranges.emplace_back();
    range.begin = decoder.LengthPrefixed();
    range.end = decoder.LengthPrefixed();
  }
  const Status valid = decoder.ok() ? fence.Validate() : InvalidFence("truncated");
  if (!valid.ok()) return Status(StatusCode::kCorruption, std::string(valid.message()));
  return fence;
}

void Fences::Apply(const Fence& change) {
  if (change.phase >= FencePhase::kDeleted) {
    deleted_.insert(static_cast<uint32_t>(change.job));
    if (change.phase == FencePhase::kDropped) dropped_.insert(static_cast<uint32_t>(change.job));
    return;
  }
  if (HasFinished(change.job)) return;
  const auto found = std::find_if(jobs_.begin(), jobs_.end(), [&](const Fence& own) { return own.job == change.job; });
  if (found == jobs_.end()) {
    if (change.phase == FencePhase::kAborted || change.phase == FencePhase::kOpen) return Finish(change.job);
    if (change.phase != FencePhase::kClosed || jobs_.size() >= kJobsMax || MeetsOther(change)) return;
    jobs_.push_back({.job = change.job, .source = change.source, .ranges = change.ranges});
    return;
  }
  switch (change.phase) {
    case FencePhase::kClosed:
    case FencePhase::kDeleted:
    case FencePhase::kDropped: break;
    case FencePhase::kFilling:
      if (found->phase != FencePhase::kClosed || MeetsOther(*found)) break;
      found->phase = change.phase;
      found->start = change.start;
      found->commit = change.commit;
      break;
    case FencePhase::kAborted:
      if (found->phase <= FencePhase::kFilling) found->phase = change.phase;
      break;
    case FencePhase::kComplete:
      if (found->phase == FencePhase::kFilling) found->phase = change.phase;
      break;
    case FencePhase::kOpen:
      if (found->phase >= FencePhase::kAborted) Finish(change.job);
      break;
  }
}

void Fences::KeepWithin(ByteView begin, ByteView end) {
  std::erase_if(jobs_, [&](const Fence& fence) { return !fence.Overlaps(begin, end); });
  std::erase_if(deleted_, [&](uint32_t id) { return !DeletionFence(Keyspace{id}).Overlaps(begin, end); });
  std::erase_if(dropped_, [&](uint32_t id) { return !deleted_.contains(id); });
}

void Fences::Absorb(const Fences& other) {
  for (const Fence& theirs : other.jobs_) {
    if (HasFinished(theirs.job)) continue;
    const auto own = std::find_if(jobs_.begin(), jobs_.end(), [&](const Fence& one) { return one.job == theirs.job; });
    if (own == jobs_.end()) {
      jobs_.push_back(theirs);
      continue;
    }
    own->phase = std::max(own->phase, theirs.phase);
    own->start = std::max(own->start, theirs.start);
    own->commit = std::max(own->commit, theirs.commit);
  }
  for (const uint64_t job : other.finished_) {
    if (!HasFinished(job)) Finish(job);
  }
  deleted_.insert(other.deleted_.begin(), other.deleted_.end());
  dropped_.insert(other.dropped_.begin(), other.dropped_.end());
}

Status Fences::CheckOpen(ByteView begin, ByteView end, uint64_t except_job) const {
  for (const Fence& fence : jobs_) {
    if (fence.job != except_job && fence.Overlaps(begin, end)) return ClosedBy(fence);
  }
  return Status::Ok();
}

Status Fences::CheckOpen(ByteView row_key) const {
  for (const Fence& fence : jobs_) {
    for (const KeySpan& range : fence.ranges) {
      if (range.Contains(row_key)) return ClosedBy(fence);
    }
  }
  return Status::Ok();
}

Status Fences::CheckKeyspace(ByteView row_key) const {
  const uint32_t id = KeyspaceOfRow(row_key).id;
  if (!deleted_.contains(id)) return Status::Ok();
  return {StatusCode::kInvalidArgument, fmt::format("the keyspace with number {} was deleted", id)};
}

const Fence* Fences::Find(uint64_t job) const {
  const auto found = std::find_if(jobs_.begin(), jobs_.end(), [&](const Fence& own) { return own.job == job; });
  return found == jobs_.end() ? nullptr : &*found;
}

bool Fences::HasFinished(uint64_t job) const {
  return std::find(finished_.begin(), finished_.end(), job) != finished_.end();
}

bool Fences::MeetsOther(const Fence& fence) const {
  return std::any_of(jobs_.begin(), jobs_.end(),
                     [&](const Fence& own) { return own.job != fence.job && own.Overlaps(fence); });
}

void Fences::Finish(uint64_t job) {
  std::erase_if(jobs_, [job](const Fence& fence) { return fence.job == job; });
  if (finished_.size() >= kFinishedMax) finished_.erase(finished_.begin());
  finished_.push_back(job);
}

Bytes Fences::Encode() const {
  Bytes bytes = EncodeJobs();
  Encoder encoder(bytes);
  for (const std::set<uint32_t>* keyspaces : {&deleted_, &dropped_}) {
    if (!keyspaces->empty()) encoder.Varint(keyspaces->size());
    for (const uint32_t id : *keyspaces) encoder.Fixed32(id);
  }
  return bytes;
}

Bytes Fences::EncodeJobs() const {
  Bytes bytes;
  Encoder encoder(bytes);
  encoder.Varint(jobs_.size());
  for (const Fence& fence : jobs_) EncodeFence(fence, encoder);
  encoder.Varint(finished_.size());
  for (const uint64_t job : finished_) encoder.Fixed64(job);
  return bytes;
}

Result<Fences> Fences::Decode(ByteView bytes) {
  Fences fences;
  Decoder decoder(bytes);
  for (uint64_t left = decoder.Varint(); left > 0; --left) {
    ORRERY_ASSIGN_OR_RETURN(fences.jobs_.emplace_back(), DecodeFence(decoder));
  }
  for (uint64_t left = decoder.Varint(); left > 0 && decoder.ok(); --left) {
    fences.finished_.push_back(decoder.Fixed64());
  }
  for (std::set<uint32_t>* keyspaces : {&fences.deleted_, &fences.dropped_}) {
    for (uint64_t left = decoder.AtEnd() ? 0 : decoder.Varint(); left > 0 && decoder.ok(); --left) {
      const uint32_t id = decoder.Fixed32();
      if (id == 0 || id > kKeyspaceMax) return Status(StatusCode::kCorruption, "fences: there is no such keyspace");
      keyspaces->insert(id);
      fences.deleted_.insert(id);
    }
  }
  ORRERY_RETURN_IF_ERROR(decoder.Finish("fences"));
  return fences;
}

}  // namespace orrery
