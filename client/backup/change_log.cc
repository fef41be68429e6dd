#include "client/backup/change_log.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>

namespace orrery::backup {
namespace {

constexpr ByteView kIntervalMagic = "ORRERYCH";
constexpr uint8_t kFirstIntervalVersion = 1;
constexpr uint8_t kEraIntervalVersion = 2;
constexpr size_t kIntervalBytesMax = size_t{1} << 30;
constexpr size_t kTimestampDigits = 20;
constexpr size_t kDigestDigits = 32;
constexpr uint64_t kHourMs = 3'600'000;

uint64_t HourOf(Timestamp timestamp) {
  return PhysicalMs(timestamp) / kHourMs;
}

std::string FileOf(Timestamp from, Timestamp to, std::string_view digest, bool is_incomplete) {
  return fmt::format("{:020}-{:020}-{}{}", from.value(), to.value(), digest, is_incomplete ? "-erased" : "");
}

/// Nothing for what else may lie in the folder.
std::optional<IntervalName> ParseIntervalName(const std::string& object) {
  const std::string_view file = std::string_view(object).substr(object.rfind('/') + 1);
  constexpr size_t kDigestAt = 2 * (kTimestampDigits + 1);
  if (file.size() < kDigestAt + kDigestDigits) return std::nullopt;
  const auto timestamp_at = [file](size_t at) {
    uint64_t value = 0;
    std::from_chars(file.data() + at, file.data() + at + kTimestampDigits, value);
    return Timestamp(value);
  };
  IntervalName name{.from = timestamp_at(0),
                    .to = timestamp_at(kTimestampDigits + 1),
                    .is_incomplete = file.size() > kDigestAt + kDigestDigits,
                    .object = object};
  const bool fits = file == FileOf(name.from, name.to, file.substr(kDigestAt, kDigestDigits), name.is_incomplete);
  return fits && name.from <= name.to ? std::optional(std::move(name)) : std::nullopt;
}

/// What format 2 adds. False if a value is out of range.
bool DecodeEraFields(Decoder& in, Interval& interval) {
  interval.era = in.Fixed64();
  for (Gap& gap : interval.incomplete) gap.keyspace = in.LengthPrefixed();
  bool is_in_range = interval.era != 0;
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    interval.changed_keyspaces.push_back({.id = in.Fixed32(),
                                          .name = std::string(in.LengthPrefixed()),
                                          .created = Timestamp(in.Varint()),
                                          .deleted = Timestamp(in.Varint())});
    is_in_range &= interval.changed_keyspaces.back().id <= kKeyspaceMax;
  }
  return is_in_range;
}

}  // namespace

Bytes EncodeInterval(const Interval& interval) {
  Bytes bytes;
  Encoder out(bytes);
  out.Raw(kIntervalMagic).Fixed8(interval.era == 0 ? kFirstIntervalVersion : kEraIntervalVersion);
  out.Varint(interval.from.value()).Varint(interval.to.value());
  out.LengthPrefixed(interval.hold).Varint(interval.keyspaces.size());
  for (const auto& [id, name] : interval.keyspaces) out.Fixed32(id).LengthPrefixed(name);
  out.LengthPrefixed(interval.access).Varint(interval.chunks.size());
  for (const Chunk& chunk : interval.chunks) {
    out.Fixed64(chunk.digest.high).Fixed64(chunk.digest.low).Varint(chunk.bytes).Varint(chunk.stored_bytes);
  }
  out.Varint(interval.incomplete.size());
  for (const Gap& gap : interval.incomplete) out.Varint(gap.first.value()).Varint(gap.last.value());
  if (interval.era == 0) return bytes;
  out.Fixed64(interval.era);
  for (const Gap& gap : interval.incomplete) out.LengthPrefixed(gap.keyspace);
  out.Varint(interval.changed_keyspaces.size());
  for (const KeyspaceLife& life : interval.changed_keyspaces) {
    out.Fixed32(life.id).LengthPrefixed(life.name).Varint(life.created.value()).Varint(life.deleted.value());
  }
  return bytes;
}

Result<Interval> DecodeInterval(ByteView bytes) {
  if (!bytes.starts_with(kIntervalMagic)) return Status(StatusCode::kCorruption, "it is no interval of changes");
  Decoder in(bytes.substr(kIntervalMagic.size()));
  const uint8_t version = in.Fixed8();
  if (in.ok() && version != kFirstIntervalVersion && version != kEraIntervalVersion) {
    return Status(
        StatusCode::kVersionMismatch,
        fmt::format("the interval has format {}, and this release reads 1 to {}", version, kEraIntervalVersion));
  }
  Interval interval;
  interval.from = Timestamp(in.Varint());
  interval.to = Timestamp(in.Varint());
  interval.hold = in.LengthPrefixed();
  bool is_in_range = true;
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    const uint32_t id = in.Fixed32();
    is_in_range &= id <= kKeyspaceMax;
    interval.keyspaces[id] = in.LengthPrefixed();
  }
  interval.access = in.LengthPrefixed();
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    Chunk& chunk = interval.chunks.emplace_back();
    chunk.digest.high = in.Fixed64();
    chunk.digest.low = in.Fixed64();
    chunk.bytes = in.Varint();
    chunk.stored_bytes = in.Varint();
    is_in_range &= chunk.bytes <= Manifest::kSegmentBytesMax;
  }
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    interval.incomplete.push_back({.first = Timestamp(in.Varint()), .last = Timestamp(in.Varint())});
  }
  if (version == kEraIntervalVersion) is_in_range &= DecodeEraFields(in, interval);
  ORRERY_RETURN_IF_ERROR(in.Finish("the interval"));
  if (is_in_range) return interval;
  return Status(StatusCode::kCorruption,
                "the interval has a PD leadership id, a keyspace or a chunk size that is out of range");
}

void AppendFeedEvent(const FeedEvent& event, Bytes& block) {
  Encoder out(block);
  out.Fixed8(static_cast<uint8_t>(event.kind)).Varint(event.commit.value()).LengthPrefixed(event.row_key);
  if (event.kind != FeedEvent::Kind::kDelete)
    out.LengthPrefixed(event.kind == FeedEvent::Kind::kPut ? event.value : event.end);
}

Result<std::vector<FeedEvent>> DecodeFeedEvents(ByteView block) {
  std::vector<FeedEvent> events;
  Decoder in(block);
  while (in.ok() && !in.AtEnd()) {
    const uint8_t kind = in.Fixed8();
    FeedEvent& event = events.emplace_back();
    event.kind = static_cast<FeedEvent::Kind>(kind);
    event.commit = Timestamp(in.Varint());
    event.row_key = in.LengthPrefixed();
    if (event.kind == FeedEvent::Kind::kPut) event.value = in.LengthPrefixed();
    if (event.kind == FeedEvent::Kind::kReset) event.end = in.LengthPrefixed();
    if (event.kind > FeedEvent::Kind::kDelete ||
        (event.kind == FeedEvent::Kind::kReset && event.end <= event.row_key)) {
      return Status(StatusCode::kCorruption, "a stored change is malformed");
    }
  }
  ORRERY_RETURN_IF_ERROR(in.Finish("stored changes"));
  return events;
}

ChangeLog::ChangeLog(Repository& repository, const std::string& source, const std::vector<KeySpan>& scope,
                     uint64_t history)
    : repository_(repository) {
  Bytes subject;
  Encoder out(subject);
  out.LengthPrefixed(source);
  for (const KeySpan& range : scope) out.LengthPrefixed(range.begin).LengthPrefixed(range.end);
  if (history != 0) out.Fixed64(history);
  id_ = fmt::format("{:016x}", Digest::Of(subject).high);
}

std::string ChangeLog::ChunkFolder(Timestamp from) const {
  return fmt::format("changes-{}-{}", id_, HourOf(from));
}

Result<std::vector<IntervalName>> ChangeLog::List() const {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> objects, repository_.store().List("changes/" + id_));
  std::vector<IntervalName> names;
  for (const ObjectInfo& object : objects) {
    if (std::optional<IntervalName> name = ParseIntervalName(object.name)) names.push_back(*std::move(name));
  }
  return names;
}

Result<Interval> ChangeLog::Load(const IntervalName& name) const {
  const Result<Bytes> bytes = repository_.store().Get(name.object, kIntervalBytesMax);
  if (bytes.code() == StatusCode::kNotFound) return Status(StatusCode::kCorruption, name.object + " is missing");
  ORRERY_RETURN_IF_ERROR(bytes.status());
  if (name.object.find(Digest::Of(*bytes).ToString()) == std::string::npos) {
    return Status(StatusCode::kCorruption, name.object + " is truncated or damaged: its checksum does not match");
  }
  Result<Interval> interval = DecodeInterval(*bytes);
  if (!interval.ok()) return interval.status().Wrap(name.object);
  if (interval->from != name.from || interval->to != name.to || interval->incomplete.empty() == name.is_incomplete) {
    return Status(StatusCode::kCorruption, name.object + " holds another interval than its name says");
  }
  for (Chunk& chunk : interval->chunks) chunk.backup = ChunkFolder(name.from);
  return interval;
}

Result<Chunk> ChangeLog::WriteChunk(Timestamp from, ByteView events) const {
  return repository_.WriteChunk(ChunkFolder(from), events);
}

Result<IntervalName> ChangeLog::Save(const Interval& interval) const {
  const Bytes bytes = EncodeInterval(interval);
  IntervalName name{.from = interval.from, .to = interval.to, .is_incomplete = !interval.incomplete.empty()};
  name.object = "changes/" + id_ + "/" + FileOf(name.from, name.to, Digest::Of(bytes).ToString(), name.is_incomplete);
  ORRERY_RETURN_IF_ERROR(repository_.store().Put(name.object, bytes));
  return name;
}

Result<size_t> ChangeLog::RemoveBefore(Timestamp oldest) const {
  ORRERY_ASSIGN_OR_RETURN(std::vector<IntervalName> names, List());
  if (oldest != Timestamp() && !names.empty()) {
    const auto is_needed = [&](const IntervalName& name) { return name.to >= oldest || &name == &names.back(); };
    const uint64_t hour = HourOf(std::ranges::find_if(names, is_needed)->from);
    std::erase_if(names, [hour](const IntervalName& name) { return HourOf(name.from) >= hour; });
  }
  // The chunks first, because only the intervals tell where they are. No backup needs either.
  ObjectStore& store = repository_.store();
  std::string emptied;
  for (const IntervalName& name : names) {
    if (const std::string folder = "data/" + ChunkFolder(name.from); std::exchange(emptied, folder) != folder) {
      ORRERY_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> chunks, store.List(folder));
      for (const ObjectInfo& chunk : chunks) ORRERY_RETURN_IF_ERROR(store.Remove(chunk.name));
    }
    ORRERY_RETURN_IF_ERROR(store.Remove(name.object));
  }
  return names.size();
}

}  // namespace orrery::backup
