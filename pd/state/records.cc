#include "pd/state/records.h"

#include <algorithm>

#include "api/keys/keys.h"

namespace orrery {
namespace {

constexpr uint8_t kRecordVersion = 1;

Status Malformed(std::string_view what) {
  return Status(StatusCode::kCorruption, "record of the placement driver: " + std::string(what));
}

void EncodeTexts(const std::map<std::string, std::string>& texts, Encoder& out) {
  out.Varint(texts.size());
  for (const auto& [name, value] : texts) out.LengthPrefixed(name).LengthPrefixed(value);
}

std::map<std::string, std::string> DecodeTexts(Decoder& in) {
  std::map<std::string, std::string> texts;
  const uint64_t count = in.Varint();
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    std::string name(in.LengthPrefixed());
    texts[std::move(name)] = in.LengthPrefixed();
  }
  return texts;
}

void EncodeSettings(const SettingMap& settings, Encoder& out) {
  out.Varint(settings.size());
  for (const auto& [name, value] : settings) {
    out.LengthPrefixed(name).LengthPrefixed(value.text).Fixed8(value.is_explicit ? 1 : 0);
  }
}

SettingMap DecodeSettings(Decoder& in) {
  SettingMap settings;
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    SettingValue& value = settings[std::string(in.LengthPrefixed())];
    value = {.text = std::string(in.LengthPrefixed()), .is_explicit = in.Fixed8() != 0};
  }
  return settings;
}

void EncodeFields(const ProcessRecord& process, Encoder& out) {
  out.Varint(process.life.store.value()).Fixed64(process.life.incarnation.value());
  out.Fixed8(static_cast<uint8_t>(process.origin.kind)).Varint(process.origin.shard_of.value());
  EncodeSettings(process.settings, out);
}
void EncodeFields(const SettingsRecord& record, Encoder& out) {
  EncodeSettings(record.settings, out);
}
void EncodeFields(const ClusterFacts& facts, Encoder& out) {
  out.Varint(facts.cluster.value()).Varint(facts.replicas).Varint(facts.founding.size());
  for (const Region& region : facts.founding) EncodeRegion(region, out);
}
void EncodeFields(const GcSafePoint& record, Encoder& out) {
  out.Varint(record.safe_point.value());
}
void EncodeFields(const IdsBelow& record, Encoder& out) {
  out.Varint(record.id);
}
void EncodeFields(const PdConfig& config, Encoder& out) {
  out.Varint(config.location_labels.size());
  for (const std::string& label : config.location_labels) out.LengthPrefixed(label);
  out.Varint(static_cast<uint64_t>(config.silent_after.count()));
  out.Varint(static_cast<uint64_t>(config.down_after.count()));
  out.Varint(config.moves_per_store).Varint(config.leader_moves).Varint(config.full_percent);
  out.Fixed8(config.balance_leaders ? 1 : 0).Fixed8(config.balance_regions ? 1 : 0);
}
void EncodeFields(const Region& region, Encoder& out) {
  EncodeRegion(region, out);
}
void EncodeFields(const StoreRecord& store, Encoder& out) {
  out.Varint(store.life.store.value()).Fixed64(store.life.incarnation.value());
  out.Fixed8(static_cast<uint8_t>(store.state)).LengthPrefixed(store.address);
  EncodeTexts(store.doors, out);
  EncodeTexts(store.labels, out);
  out.Varint(store.past.size());
  for (const Incarnation incarnation : store.past) out.Fixed64(incarnation.value());
}
void EncodeFields(const TimestampsBelow& record, Encoder& out) {
  out.Varint(record.physical_ms);
}
void EncodeFields(const ServiceSafePoint& record, Encoder& out) {
  out.LengthPrefixed(record.service).Varint(record.safe_point.value()).Varint(record.expires_ms);
}

void EncodeFields(const KeyspaceRecord& keyspace, Encoder& out) {
  out.LengthPrefixed(keyspace.name).Varint(keyspace.id);
}

void EncodeFields(const ClusterVersion& record, Encoder& out) {
  out.Fixed32(record.version);
}

void EncodeFields(const PdPolicy& policy, Encoder& out) {
  out.Fixed32(policy.merge_bytes).Fixed32(static_cast<uint32_t>(policy.merge_after.count()));
  out.Fixed32(policy.hot_requests).Fixed8(policy.adapt_raw ? 1 : 0);
}

void EncodeFields(const AccessRecord& record, Encoder& out) {
  out.Varint(record.revision).LengthPrefixed(record.policy);
}

void EncodeFields(const Timeline& timeline, Encoder& out) {
  out.Varint(timeline.founded_ms).Varint(timeline.revision_floor_ms).Varint(timeline.eras.size());
  for (const Era& era : timeline.eras) out.Fixed64(era.id).Varint(era.begins_ms);
}

void EncodeFields(const KeyspaceLife& life, Encoder& out) {
  out.Fixed32(life.id).LengthPrefixed(life.name).Varint(life.created.value()).Varint(life.deleted.value());
}

/// A range that holds keys, and an id that a region of data can have.
bool MayBeRegion(const Region& region) {
  if (!region.id.valid() || region.id == kPdRegion) return false;
  return region.end.empty() || region.begin < region.end;
}

Result<PdRecord> DecodeCluster(Decoder& in) {
  ClusterFacts facts;
  facts.cluster = ClusterId(in.Varint());
  const uint64_t replicas = in.Varint();
  const uint64_t count = in.Varint();
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    facts.founding.push_back(DecodeRegion(in));
    if (in.ok() && !MayBeRegion(facts.founding.back())) return Malformed("a founding region that cannot be");
  }
  if (replicas > UINT32_MAX) return Malformed("too many replicas");
  facts.replicas = static_cast<uint32_t>(replicas);
  return PdRecord(std::move(facts));
}

Result<PdRecord> DecodeConfig(Decoder& in) {
  PdConfig config;
  config.location_labels.clear();
  const uint64_t labels = in.Varint();
  for (uint64_t i = 0; i < labels && in.ok(); ++i) config.location_labels.emplace_back(in.LengthPrefixed());
  // What is allowed is judged before it is proposed; a later version may allow less, and must still start.
  const auto number = [&in] { return static_cast<uint32_t>(std::min<uint64_t>(in.Varint(), UINT32_MAX)); };
  config.silent_after = seconds(number());
  config.down_after = seconds(number());
  config.moves_per_store = number();
  config.leader_moves = number();
  config.full_percent = number();
  config.balance_leaders = in.Fixed8() != 0;
  config.balance_regions = in.Fixed8() != 0;
  return PdRecord(std::move(config));
}

Result<PdRecord> DecodeStore(Decoder& in) {
  StoreRecord store;
  store.life.store = StoreId(in.Varint());
  store.life.incarnation = Incarnation(in.Fixed64());
  const uint8_t state = in.Fixed8();
  if (in.ok() && (state < 1 || state > 3)) return Malformed("a store in an unknown state");
  store.state = static_cast<StoreState>(state);
  store.address = in.LengthPrefixed();
  store.doors = DecodeTexts(in);
  store.labels = DecodeTexts(in);
  const uint64_t past = in.Varint();
  for (uint64_t i = 0; i < past && in.ok(); ++i) store.past.push_back(Incarnation(in.Fixed64()));
  return PdRecord(std::move(store));
}

Result<PdRecord> DecodeFields(char kind, Decoder& in) {
  switch (kind) {
    case 'a': return PdRecord(AccessRecord{.revision = in.Varint(), .policy = Bytes(in.LengthPrefixed())});
    case 'c': return DecodeCluster(in);
    case 'g': return PdRecord(GcSafePoint{Timestamp(in.Varint())});
    case 'h': {
      Timeline timeline{.founded_ms = in.Varint(), .revision_floor_ms = in.Varint()};
      for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
        timeline.eras.push_back({.id = in.Fixed64(), .begins_ms = in.Varint()});
      }
      return PdRecord(std::move(timeline));
    }
    case 'i': return PdRecord(IdsBelow{in.Varint()});
    case 'k': {
      KeyspaceRecord keyspace{.name = std::string(in.LengthPrefixed())};
      const uint64_t id = in.Varint();
      if (id > kKeyspaceMax) return Malformed("a keyspace with too large a number");
      keyspace.id = static_cast<uint32_t>(id);
      return PdRecord(std::move(keyspace));
    }
    case 'l':
      return PdRecord(KeyspaceLife{.id = in.Fixed32(),
                                   .name = std::string(in.LengthPrefixed()),
                                   .created = Timestamp(in.Varint()),
                                   .deleted = Timestamp(in.Varint())});
    case 'm':
      return PdRecord(ProcessRecord{.life = {StoreId(in.Varint()), Incarnation(in.Fixed64())},
                                    .origin = {OriginKindOf(in.Fixed8()), StoreId(in.Varint())},
                                    .settings = DecodeSettings(in)});
    case 'n': return PdRecord(SettingsRecord{DecodeSettings(in)});
    case 'o': return DecodeConfig(in);
    case 'p':
      return PdRecord(PdPolicy{.merge_bytes = in.Fixed32(),
                               .merge_after = seconds(in.Fixed32()),
                               .hot_requests = in.Fixed32(),
                               .adapt_raw = in.Fixed8() != 0});
    case 'r': {
      Region region = DecodeRegion(in);
      if (in.ok() && !MayBeRegion(region)) return Malformed("a region that cannot be");
      return PdRecord(std::move(region));
    }
    case 's': return DecodeStore(in);
    case 't': return PdRecord(TimestampsBelow{in.Varint()});
    case 'u': return PdRecord(ClusterVersion{in.Fixed32()});
    case 'v': {
      ServiceSafePoint service{.service = std::string(in.LengthPrefixed())};
      service.safe_point = Timestamp(in.Varint());
      service.expires_ms = in.Varint();
      return PdRecord(std::move(service));
    }
    default: return Malformed("an unknown kind");
  }
}

Bytes Numbered(char kind, uint64_t number) {
  Bytes name(1, kind);
  Encoder(name).BigEndian64(number);
  return name;
}

struct Namer {
  Bytes operator()(const AccessRecord&) const { return "a"; }
  Bytes operator()(const ClusterFacts&) const { return "c"; }
  Bytes operator()(const GcSafePoint&) const { return "g"; }
  Bytes operator()(const IdsBelow&) const { return "i"; }
  Bytes operator()(const ProcessRecord& process) const { return Numbered('m', process.life.store.value()); }
  Bytes operator()(const SettingsRecord&) const { return "n"; }
  Bytes operator()(const PdConfig&) const { return "o"; }
  Bytes operator()(const PdPolicy&) const { return "p"; }
  Bytes operator()(const Region& region) const { return RegionRecordName(region.id); }
  Bytes operator()(const StoreRecord& store) const { return Numbered('s', store.life.store.value()); }
  Bytes operator()(const TimestampsBelow&) const { return "t"; }
  Bytes operator()(const ClusterVersion&) const { return "u"; }
  Bytes operator()(const ServiceSafePoint& service) const { return ServiceRecordName(service.service); }
  Bytes operator()(const KeyspaceRecord& keyspace) const { return Bytes(1, 'k').append(keyspace.name); }
  Bytes operator()(const Timeline&) const { return "h"; }
  Bytes operator()(const KeyspaceLife& life) const { return Numbered('l', life.id); }
};

}  // namespace

std::string_view HostOf(const StoreRecord& store, const PdConfig& config) {
  const auto host = store.labels.find("host");
  const bool counts = host != store.labels.end() && std::ranges::count(config.location_labels, host->first) > 0;
  return counts ? std::string_view(host->second) : std::string_view();
}

Bytes RegionRecordName(RegionId region) {
  return Numbered('r', region.value());
}

Bytes ServiceRecordName(ByteView service) {
  return Bytes(1, 'v').append(service);
}

Bytes RecordName(const PdRecord& record) {
  return std::visit(Namer(), record);
}

Bytes EncodeRecord(const PdRecord& record) {
  Bytes value;
  Encoder out(value);
  out.Fixed8(kRecordVersion);
  std::visit([&out](const auto& fields) { EncodeFields(fields, out); }, record);
  return value;
}

Result<PdRecord> DecodeRecord(ByteView name, ByteView value) {
  if (name.empty()) return Malformed("no name");
  Decoder in(value);
  const uint8_t version = in.Fixed8();
  if (in.ok() && version != kRecordVersion) {
    return Status(StatusCode::kVersionMismatch,
                  "record of the placement driver has format " + std::to_string(version) + ", known is 1");
  }
  ORRERY_ASSIGN_OR_RETURN(PdRecord record, DecodeFields(name.front(), in));
  ORRERY_RETURN_IF_ERROR(in.Finish("record of the placement driver"));
  if (RecordName(record) != name) return Malformed("name and value differ");
  return record;
}

}  // namespace orrery
