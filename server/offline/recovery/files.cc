#include "server/offline/recovery/files.h"

#include <algorithm>
#include <type_traits>

#include "api/field_codec.h"
#include "api/keys/keys.h"
#include "runtime/base/random.h"

namespace orrery::field_codec {

/// A bool or a small enum, as one byte.
template <class Value>
void VisitByte(Value& value, auto& fields) {
  auto byte = static_cast<uint8_t>(value);
  fields(byte);
  if constexpr (!std::is_const_v<Value>) value = static_cast<Value>(byte);
}

void VisitFields(Is<recovery::GroupMember> auto& m, auto& fields) {
  fields(m.peer, m.life, m.address);
  VisitByte(m.role, fields);
}
void VisitFields(Is<recovery::Configuration> auto& m, auto& fields) {
  fields(m.since, m.members);
}
void VisitFields(Is<recovery::Replica> auto& m, auto& fields) {
  fields(m.self, m.applied, m.commit, m.configurations, m.last_term, m.last_index, m.parts);
  VisitByte(m.reshaping, fields);
  fields(m.merge_attempt, m.frozen_for);
}
void VisitFields(Is<recovery::RemovedReplica> auto& m, auto& fields) {
  fields(m.region, m.peer);
}
void VisitFields(Is<recovery::Maxima> auto& m, auto& fields) {
  fields(m.region_id, m.region_version, m.time_ms, m.safe_point, m.removal_point);
}
void VisitFields(Is<recovery::Survey> auto& m, auto& fields) {
  fields(m.cluster, m.store, m.format, m.digest, m.replicas, m.removed, m.maxima, m.keyspaces, m.pd_rows,
         m.known_drivers, m.known_addresses);
}
void VisitFields(Is<recovery::KnownAddress> auto& m, auto& fields) {
  fields(m.store, m.address);
}
void VisitFields(Is<recovery::Survivor> auto& m, auto& fields) {
  fields(m.store, m.digest, m.stays);
}
void VisitFields(Is<recovery::Piece> auto& m, auto& fields) {
  fields(m.region, m.address, m.source, m.last_index);
  VisitByte(m.complete, fields);
}
void VisitFields(Is<recovery::PdFounding> auto& m, auto& fields) {
  fields(m.members, m.index, m.source);
  VisitByte(m.complete, fields);
  fields(m.rows, m.addresses);
}
void VisitFields(Is<recovery::Plan> auto& m, auto& fields) {
  fields(m.old_cluster, m.new_cluster, m.survivors, m.lost, m.kept, m.pieces, m.retired, m.pd, m.first_id,
         m.first_time_ms, m.safe_point, m.removal_point, m.unnamed_keyspaces);
}

}  // namespace orrery::field_codec

namespace orrery::recovery {
namespace {

constexpr std::string_view kSurveyKind = "survey";
constexpr std::string_view kPlanKind = "plan";

std::string TitleOf(std::string_view kind) {
  return "orrery recovery " + std::string(kind);
}

Bytes Framed(std::string_view kind, ByteView body) {
  Bytes file = TitleOf(kind) + "\n";
  file.append(body);
  Encoder(file).Fixed32(Crc32c(file));
  return file;
}

Result<ByteView> BodyOf(std::string_view kind, ByteView file) {
  const std::string title = TitleOf(kind);
  if (!file.starts_with(title)) {
    const std::string_view other = kind == kPlanKind ? kSurveyKind : kPlanKind;
    const std::string command = kind == kPlanKind ? "plan" : "inspect";
    const std::string is = file.starts_with(TitleOf(other)) ? "this is a " + std::string(other) + ", not" : "not";
    return Status(StatusCode::kInvalidArgument,
                  is + " a " + std::string(kind) + " file, which `orrery recover " + command + "` writes");
  }
  const size_t head = title.size() + 1;
  const size_t end = std::max(file.size(), head + sizeof(uint32_t)) - sizeof(uint32_t);
  if (end > file.size() || Decoder(file.substr(end)).Fixed32() != Crc32c(file.substr(0, end))) {
    return Status(StatusCode::kCorruption, "the " + std::string(kind) +
                                               " file is damaged or incomplete: checksum mismatch. Copy it again, in "
                                               "binary mode");
  }
  if (file[title.size()] != '\n') return Status(StatusCode::kVersionMismatch, "the file has an unknown title");
  return file.substr(head, end - head);
}

bool HoldsKeys(const Region& region) {
  return region.id.valid() && region.id != kPdRegion && (region.end.empty() || region.begin < region.end);
}

bool IsWellFormed(const Replica& replica) {
  if (!replica.initialised()) return replica.parts.empty();
  if (replica.parts.empty() || replica.parts.front().id != replica.applied.id) return false;
  if (replica.configurations.empty() || replica.configurations.front().since > replica.commit) return false;
  return replica.applied.id == kPdRegion ||
         (HoldsKeys(replica.applied) && std::ranges::all_of(replica.parts, HoldsKeys));
}

bool IsWellFormed(const Survey& survey) {
  return survey.cluster.valid() && survey.store.store.valid() &&
         std::ranges::all_of(survey.replicas, [](const Replica& replica) { return IsWellFormed(replica); }) &&
         std::ranges::all_of(survey.keyspaces, [](uint32_t keyspace) { return keyspace <= kKeyspaceMax; });
}

bool IsWellFormed(const Plan& plan) {
  const auto has_one_voter = [](const Piece& piece) {
    return HoldsKeys(piece.region) && piece.region.members.size() == 1;
  };
  return plan.new_cluster == NewClusterIdOf(plan) && std::ranges::all_of(plan.pieces, has_one_voter);
}

template <class Content>
Result<Content> DecodeFile(std::string_view kind, ByteView file) {
  ORRERY_ASSIGN_OR_RETURN(const ByteView body, BodyOf(kind, file));
  ORRERY_ASSIGN_OR_RETURN(Content content, field_codec::ReadFields<Content>(body, kind));
  if (IsWellFormed(content)) return content;
  return Status(StatusCode::kCorruption, "the " + std::string(kind) + " file contradicts itself");
}

}  // namespace

Bytes EncodeSurvey(const Survey& survey) {
  return Framed(kSurveyKind, field_codec::WriteFields(survey));
}

Result<Survey> DecodeSurvey(ByteView file) {
  return DecodeFile<Survey>(kSurveyKind, file);
}

Bytes EncodePlan(const Plan& plan) {
  return Framed(kPlanKind, field_codec::WriteFields(plan));
}

Result<Plan> DecodePlan(ByteView file) {
  return DecodeFile<Plan>(kPlanKind, file);
}

ClusterId NewClusterIdOf(Plan plan) {
  constexpr uint64_t kLowest = 100'000'000'000;
  constexpr uint64_t kCount = 9 * kLowest;
  plan.new_cluster = ClusterId();
  const uint64_t offset = Hash64(field_codec::WriteFields(plan)) % kCount;
  const ClusterId id(kLowest + offset);
  return id != plan.old_cluster ? id : ClusterId(kLowest + (offset + 1) % kCount);
}

}  // namespace orrery::recovery
