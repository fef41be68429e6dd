#include "client/backup/manifest.h"

#include <fmt/core.h>

#include <charconv>
#include <chrono>

#include "api/keys/keys.h"
#include "runtime/base/random.h"

namespace orrery::backup {
namespace {

constexpr ByteView kManifestMagic = "ORRERYBK";
constexpr uint8_t kFirstManifestVersion = 1;
constexpr uint8_t kEtcdManifestVersion = 2;
constexpr uint8_t kHistoryManifestVersion = 3;
constexpr uint8_t kKeyspacesManifestVersion = 4;
constexpr size_t kChecksumBytes = 4;

Status DamagedManifest(std::string_view why) {
  return {StatusCode::kCorruption, "the manifest " + std::string(why)};
}

void Put(const KeySpan& range, Encoder& out) {
  out.LengthPrefixed(range.begin).LengthPrefixed(range.end);
}
void Put(const Chunk& chunk, Encoder& out) {
  out.LengthPrefixed(chunk.backup).Fixed64(chunk.digest.high).Fixed64(chunk.digest.low);
  out.Varint(chunk.bytes).Varint(chunk.stored_bytes);
}
void Put(const PinnedRange& pinned, Encoder& out) {
  Put(pinned.range, out);
  out.Varint(pinned.store).Fixed64(pinned.pin);
}
void Put(const Segment& segment, Encoder& out);
template <class Item>
void Put(const std::vector<Item>& items, Encoder& out) {
  out.Varint(items.size());
  for (const Item& item : items) Put(item, out);
}
void Put(const Segment& segment, Encoder& out) {
  Put(segment.range, out);
  out.LengthPrefixed(segment.last_key).Varint(segment.rows).Varint(segment.bytes);
  out.Fixed64(segment.digest.high).Fixed64(segment.digest.low);
  Put(segment.layers, out);
}

void Take(Decoder& in, KeySpan& range) {
  range.begin = in.LengthPrefixed();
  range.end = in.LengthPrefixed();
}
void Take(Decoder& in, Digest& digest) {
  digest.high = in.Fixed64();
  digest.low = in.Fixed64();
}
void Take(Decoder& in, Chunk& chunk) {
  chunk.backup = in.LengthPrefixed();
  Take(in, chunk.digest);
  chunk.bytes = in.Varint();
  chunk.stored_bytes = in.Varint();
}
void Take(Decoder& in, PinnedRange& pinned) {
  Take(in, pinned.range);
  pinned.store = in.Varint();
  pinned.pin = in.Fixed64();
}
void Take(Decoder& in, Segment& segment);
template <class Item>
void Take(Decoder& in, std::vector<Item>& items) {
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) Take(in, items.emplace_back());
}
void Take(Decoder& in, Segment& segment) {
  Take(in, segment.range);
  segment.last_key = in.LengthPrefixed();
  segment.rows = in.Varint();
  segment.bytes = in.Varint();
  Take(in, segment.digest);
  Take(in, segment.layers);
}

Status ValidateSegments(const std::vector<Segment>& segments) {
  ByteView before;
  for (const Segment& segment : segments) {
    if (segment.range.begin < before || segment.range.end <= segment.range.begin) {
      return DamagedManifest("has ranges out of order");
    }
    before = segment.range.end;
    for (const Chunk& chunk : segment.layers) {
      if (!TimeOfBackupId(chunk.backup)) return DamagedManifest("names a chunk outside of any backup");
      if (chunk.bytes > Manifest::kSegmentBytesMax) return DamagedManifest("names a chunk that is too large");
    }
  }
  return Status::Ok();
}

Status ValidateManifest(const Manifest& manifest) {
  const bool has_ids = TimeOfBackupId(manifest.id) && (manifest.parent.empty() || TimeOfBackupId(manifest.parent));
  if (!has_ids) return DamagedManifest("has a malformed id");
  if (manifest.kind != SourceKind::kCluster && manifest.kind != SourceKind::kEmbedded) {
    return DamagedManifest("is of an unknown kind");
  }
  if (!manifest.keyspaces.empty() && manifest.keyspaces.rbegin()->first > kKeyspaceMax) {
    return DamagedManifest("has a keyspace id out of range");
  }
  ORRERY_RETURN_IF_ERROR(ValidateSegments(manifest.segments));
  return ValidateSegments(manifest.outdated);
}

/// The earliest that can hold it, so that earlier releases read what they can.
uint8_t FormatOf(const Manifest& manifest) {
  if (manifest.deleted_keyspaces) return kKeyspacesManifestVersion;
  if (manifest.history != 0 || manifest.era != 0) return kHistoryManifestVersion;
  return manifest.etcd_keys.empty() ? kFirstManifestVersion : kEtcdManifestVersion;
}

/// Empty for a backup of all keys.
Bytes PartOf(const Manifest& manifest) {
  return manifest.IsPartial() ? manifest.scope.front().begin : Bytes();
}

}  // namespace

Digest Digest::Of(ByteView bytes) {
  return {.high = Hash64(bytes, 1), .low = Hash64(bytes, 2)};
}

std::string Digest::ToString() const {
  return fmt::format("{:016x}{:016x}", high, low);
}

bool Manifest::IsPartial() const {
  const Bytes first_row(1, static_cast<char>(KeyMode::kRaw));
  return kind == SourceKind::kCluster && !scope.empty() && scope.front().begin != first_row;
}

std::string Manifest::Subject() const {
  const std::string whole = (kind == SourceKind::kCluster ? "cluster " : "database ") + Printable(source, SIZE_MAX);
  if (!IsPartial()) return whole;
  return whole + (keyspaces.size() == 1 ? ", keyspace " + Printable(keyspaces.begin()->second) : ", some keys");
}

bool Manifest::HasSameKeysAs(const Manifest& other) const {
  return kind == other.kind && source == other.source && PartOf(*this) == PartOf(other);
}

std::string Manifest::HistoryKey() const {
  return fmt::format("{:016x} {} {}", history, Subject(), PartOf(*this));
}

uint32_t Manifest::KeyspacesBelow() const {
  if (deleted_keyspaces) return 1;
  // A drawn number says nothing about smaller ones. A program before 0.4.0 may have stored one.
  const auto drawn = keyspaces.lower_bound(kDrawnKeyspaceMin);
  return std::max(keyspaces_below, (drawn == keyspaces.begin() ? 0 : std::prev(drawn)->first) + 1);
}

std::set<std::string> Manifest::Needs() const {
  std::set<std::string> others;
  for (const std::vector<Segment>* list : {&segments, &outdated}) {
    for (const Segment& segment : *list) {
      for (const Chunk& chunk : segment.layers) others.insert(chunk.backup);
    }
  }
  others.erase(id);
  return others;
}

Bytes EncodeManifest(const Manifest& manifest) {
  Bytes bytes;
  Encoder out(bytes);
  const uint8_t version = FormatOf(manifest);
  out.Raw(kManifestMagic).Fixed8(version).LengthPrefixed(manifest.id).LengthPrefixed(manifest.parent);
  out.Fixed8(static_cast<uint8_t>(manifest.kind)).LengthPrefixed(manifest.source).Fixed8(manifest.raw_per_key ? 1 : 0);
  out.Varint(manifest.taken_ms).Varint(manifest.at.value());
  Put(manifest.scope, out);
  out.Varint(manifest.keyspaces.size());
  for (const auto& [id, name] : manifest.keyspaces) out.Fixed32(id).LengthPrefixed(name);
  out.LengthPrefixed(manifest.access);
  Put(manifest.segments, out);
  out.Varint(manifest.saved_ms).Fixed64(manifest.cut);
  Put(manifest.pins, out);
  Put(manifest.outdated, out);
  if (version >= kEtcdManifestVersion) out.Varint(manifest.etcd_keys.size());
  for (const auto& [key, value] : manifest.etcd_keys) out.LengthPrefixed(key).LengthPrefixed(value);
  if (version >= kHistoryManifestVersion) {
    out.Fixed64(manifest.history).Fixed64(manifest.era).Fixed32(manifest.keyspaces_below);
  }
  if (manifest.deleted_keyspaces) {
    out.Varint(manifest.deleted_keyspaces->size());
    for (const uint32_t id : *manifest.deleted_keyspaces) out.Fixed32(id);
  }
  out.Fixed32(Crc32c(bytes));
  return bytes;
}

Result<Manifest> DecodeManifest(ByteView bytes) {
  if (bytes.size() <= kManifestMagic.size() + kChecksumBytes) return DamagedManifest("is truncated");
  if (!bytes.starts_with(kManifestMagic)) return DamagedManifest("does not begin like one");
  const ByteView body = bytes.substr(0, bytes.size() - kChecksumBytes);
  if (Decoder(bytes.substr(body.size())).Fixed32() != Crc32c(body)) {
    return DamagedManifest("is truncated or damaged: its checksum does not match");
  }
  Decoder in(body.substr(kManifestMagic.size()));
  const uint8_t version = in.Fixed8();
  if (version < kFirstManifestVersion || version > kKeyspacesManifestVersion) {
    return Status(
        StatusCode::kVersionMismatch,
        fmt::format("the manifest has format {}, and this release reads 1 to {}", version, kKeyspacesManifestVersion));
  }
  Manifest manifest;
  manifest.id = in.LengthPrefixed();
  manifest.parent = in.LengthPrefixed();
  manifest.kind = static_cast<SourceKind>(in.Fixed8());
  manifest.source = in.LengthPrefixed();
  manifest.raw_per_key = in.Fixed8() != 0;
  manifest.taken_ms = in.Varint();
  manifest.at = Timestamp(in.Varint());
  Take(in, manifest.scope);
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    const uint32_t id = in.Fixed32();
    manifest.keyspaces[id] = in.LengthPrefixed();
  }
  manifest.access = in.LengthPrefixed();
  Take(in, manifest.segments);
  manifest.saved_ms = in.Varint();
  manifest.cut = in.Fixed64();
  Take(in, manifest.pins);
  Take(in, manifest.outdated);
  for (uint64_t left = version >= kEtcdManifestVersion ? in.Varint() : 0; left > 0 && in.ok(); --left) {
    Bytes key(in.LengthPrefixed());
    manifest.etcd_keys[std::move(key)] = in.LengthPrefixed();
  }
  if (version >= kHistoryManifestVersion) {
    manifest.history = in.Fixed64();
    manifest.era = in.Fixed64();
    manifest.keyspaces_below = in.Fixed32();
  }
  if (version >= kKeyspacesManifestVersion) {
    std::set<uint32_t>& deleted = manifest.deleted_keyspaces.emplace();
    for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) deleted.insert(in.Fixed32());
  }
  ORRERY_RETURN_IF_ERROR(in.Finish("the manifest"));
  if (version != FormatOf(manifest)) return DamagedManifest("lacks the fields of its format");
  ORRERY_RETURN_IF_ERROR(ValidateManifest(manifest));
  return manifest;
}

std::string MakeBackupId(uint64_t wall_ms, uint16_t random) {
  namespace chrono = std::chrono;
  const chrono::sys_time<chrono::milliseconds> when{chrono::milliseconds(wall_ms)};
  const auto day = chrono::floor<chrono::days>(when);
  const chrono::year_month_day date(day);
  const chrono::hh_mm_ss of_day(when - day);
  return fmt::format("{:04}{:02}{:02}-{:02}{:02}{:02}-{:03}-{:04x}", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()), of_day.hours().count(),
                     of_day.minutes().count(), of_day.seconds().count(), of_day.subseconds().count(), random);
}

std::optional<uint64_t> TimeOfBackupId(std::string_view id) {
  namespace chrono = std::chrono;
  if (id.size() != std::string_view("20261226-183728-123-9f3a").size()) return std::nullopt;
  const auto number = [id](size_t at, size_t digits, int base = 10) {
    uint16_t value = 0;
    std::from_chars(id.data() + at, id.data() + at + digits, value, base);
    return value;
  };
  const chrono::year_month_day date{chrono::year(number(0, 4)), chrono::month(number(4, 2)), chrono::day(number(6, 2))};
  if (!date.ok() || date.year() < chrono::year(1970)) return std::nullopt;
  const chrono::milliseconds since = chrono::sys_days(date).time_since_epoch() + chrono::hours(number(9, 2)) +
                                     chrono::minutes(number(11, 2)) + chrono::seconds(number(13, 2)) +
                                     chrono::milliseconds(number(16, 3));
  const auto wall_ms = static_cast<uint64_t>(since.count());
  return MakeBackupId(wall_ms, number(20, 4, 16)) == id ? std::optional(wall_ms) : std::nullopt;
}

}  // namespace orrery::backup
