#include "api/kv_api.h"

#include <cstring>

#include "api/kv_generated.h"

namespace orrery {
namespace {

using flatbuffers::FlatBufferBuilder;
using flatbuffers::Offset;
using flatbuffers::Vector;

constexpr size_t kBuilderBytes = 512;
constexpr uintptr_t kAlignment = 8;

using PackedBytes = Offset<Vector<uint8_t>>;
using PackedMembers = Offset<Vector<Offset<fb::Member>>>;

PackedBytes PackBytes(FlatBufferBuilder& builder, ByteView bytes) {
  return builder.CreateVector(reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
}

Bytes UnpackBytes(const Vector<uint8_t>* bytes) {
  return bytes == nullptr ? Bytes() : Bytes(reinterpret_cast<const char*>(bytes->data()), bytes->size());
}

std::string UnpackString(const flatbuffers::String* text) {
  return text == nullptr ? std::string() : text->str();
}

PackedMembers PackMembers(FlatBufferBuilder& builder, const std::vector<Member>& members) {
  std::vector<Offset<fb::Member>> packed;
  packed.reserve(members.size());
  for (const Member& member : members) {
    const auto address = builder.CreateString(member.address);
    packed.push_back(fb::CreateMember(builder, member.store.value(), member.incarnation.value(), member.peer.value(),
                                      static_cast<uint8_t>(member.role), address));
  }
  return builder.CreateVector(packed);
}

Status CheckRole(uint8_t role) {
  if (role <= static_cast<uint8_t>(MemberRole::kOutgoing)) return Status::Ok();
  return Status(StatusCode::kCorruption, "member role " + std::to_string(role) + " is not known");
}

Result<std::vector<Member>> UnpackMembers(const Vector<Offset<fb::Member>>* packed) {
  std::vector<Member> members;
  if (packed == nullptr) return members;
  members.reserve(packed->size());
  for (const fb::Member* member : *packed) {
    ORRERY_RETURN_IF_ERROR(CheckRole(member->role()));
    members.push_back(Member{.store = StoreId(member->store()),
                             .incarnation = Incarnation(member->incarnation()),
                             .peer = PeerId(member->peer()),
                             .role = static_cast<MemberRole>(member->role()),
                             .address = UnpackString(member->address())});
  }
  return members;
}

Bytes EncodeKnownRegions(const std::vector<KnownRegion>& regions) {
  Bytes bytes;
  Encoder encoder(bytes);
  for (const KnownRegion& known : regions) {
    EncodeRegion(known.region, encoder);
    encoder.Varint(known.leader.value()).LengthPrefixed(known.leader_address);
  }
  return bytes;
}

Result<std::vector<KnownRegion>> DecodeKnownRegions(ByteView bytes) {
  std::vector<KnownRegion> regions;
  Decoder decoder(bytes);
  while (decoder.ok() && !decoder.AtEnd()) {
    KnownRegion known{.region = DecodeRegion(decoder)};
    known.leader = StoreId(decoder.Varint());
    known.leader_address = std::string(decoder.LengthPrefixed());
    regions.push_back(std::move(known));
  }
  ORRERY_RETURN_IF_ERROR(decoder.Finish("list of regions"));
  return regions;
}

template <class Table>
Bytes Finish(FlatBufferBuilder& builder, Offset<Table> root) {
  builder.Finish(root);
  return Bytes(reinterpret_cast<const char*>(builder.GetBufferPointer()), builder.GetSize());
}

/// A verified root table. FlatBuffers reads whole words in place, so bytes that do not start at a word are
/// copied to where they do.
template <class Table>
class Message {
 public:
  static Result<Message> Verify(ByteView bytes, std::string_view name) {
    Message message;
    if (reinterpret_cast<uintptr_t>(bytes.data()) % kAlignment != 0) {
      message.words_.resize((bytes.size() + kAlignment - 1) / kAlignment);
      std::memcpy(message.words_.data(), bytes.data(), bytes.size());
      bytes = ByteView(reinterpret_cast<const char*>(message.words_.data()), bytes.size());
    }
    flatbuffers::Verifier verifier(reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
    if (!verifier.VerifyBuffer<Table>(nullptr)) {
      return Status(StatusCode::kCorruption, std::string(name) + " message is malformed");
    }
    message.root_ = flatbuffers::GetRoot<Table>(bytes.data());
    return message;
  }

  const Table* operator->() const { return root_; }

 private:
  std::vector<uint64_t> words_;
  const Table* root_ = nullptr;
};

}  // namespace

Bytes Encode(const RegionsRequest& request) {
  FlatBufferBuilder builder(kBuilderBytes);
  const PackedBytes begin = PackBytes(builder, request.begin);
  const PackedBytes end = PackBytes(builder, request.end);
  return Finish(builder, fb::CreateRegionsRequest(builder, begin, end));
}

template <>
Result<RegionsRequest> Decode(ByteView bytes) {
  ORRERY_ASSIGN_OR_RETURN(const auto table, Message<fb::RegionsRequest>::Verify(bytes, "RegionsRequest"));
  return RegionsRequest{.begin = UnpackBytes(table->begin()), .end = UnpackBytes(table->end())};
}

Bytes Encode(const RegionsResponse& response) {
  FlatBufferBuilder builder(kBuilderBytes);
  const PackedBytes regions = PackBytes(builder, EncodeKnownRegions(response.regions));
  std::vector<Offset<fb::StoreAddress>> packed;
  for (const StoreAddress& store : response.stores) {
    packed.push_back(fb::CreateStoreAddress(builder, store.store.value(), builder.CreateString(store.address)));
  }
  const auto stores = builder.CreateVector(packed);
  return Finish(builder, fb::CreateRegionsResponse(builder, regions, response.clock_ms, stores));
}

template <>
Result<RegionsResponse> Decode(ByteView bytes) {
  ORRERY_ASSIGN_OR_RETURN(const auto table, Message<fb::RegionsResponse>::Verify(bytes, "RegionsResponse"));
  ORRERY_ASSIGN_OR_RETURN(std::vector<KnownRegion> regions, DecodeKnownRegions(UnpackBytes(table->regions())));
  RegionsResponse response{.regions = std::move(regions), .stores = {}, .clock_ms = table->clock_ms()};
  if (table->stores() == nullptr) return response;
  for (const fb::StoreAddress* store : *table->stores()) {
    response.stores.push_back({.store = StoreId(store->store()), .address = UnpackString(store->address())});
  }
  return response;
}

Bytes Encode(const SplitRequest& request) {
  FlatBufferBuilder builder(kBuilderBytes);
  std::vector<Offset<fb::SplitPoint>> packed;
  for (const SplitPoint& point : request.points) {
    const PackedBytes key = PackBytes(builder, point.row_key);
    packed.push_back(fb::CreateSplitPoint(builder, key, point.id.value()));
  }
  const auto points = builder.CreateVector(packed);
  return Finish(builder, fb::CreateSplitRequest(builder, request.region.value(), points));
}

template <>
Result<SplitRequest> Decode(ByteView bytes) {
  ORRERY_ASSIGN_OR_RETURN(const auto table, Message<fb::SplitRequest>::Verify(bytes, "SplitRequest"));
  SplitRequest request{.region = RegionId(table->region())};
  if (table->points() == nullptr) return request;
  for (const fb::SplitPoint* point : *table->points()) {
    request.points.push_back(SplitPoint{.row_key = UnpackBytes(point->row_key()), .id = RegionId(point->id())});
  }
  return request;
}

Bytes Encode(const ErrorDetail& detail) {
  FlatBufferBuilder builder(kBuilderBytes);
  const auto address = builder.CreateString(detail.leader_address);
  const PackedBytes regions = PackBytes(builder, EncodeKnownRegions(detail.regions));
  return Finish(builder,
                fb::CreateErrorDetail(builder, detail.leader_store.value(), address, detail.term.value(), regions));
}

template <>
Result<ErrorDetail> Decode(ByteView bytes) {
  ORRERY_ASSIGN_OR_RETURN(const auto table, Message<fb::ErrorDetail>::Verify(bytes, "ErrorDetail"));
  ORRERY_ASSIGN_OR_RETURN(std::vector<KnownRegion> regions, DecodeKnownRegions(UnpackBytes(table->regions())));
  return ErrorDetail{.leader_store = StoreId(table->leader_store()),
                     .leader_address = UnpackString(table->leader_address()),
                     .term = Term(table->term()),
                     .regions = std::move(regions)};
}

Bytes Encode(const IdentifyResponse& response) {
  FlatBufferBuilder builder(kBuilderBytes);
  const auto address = builder.CreateString(response.address);
  const auto version = builder.CreateString(response.version);
  const PackedMembers members = PackMembers(builder, response.members);
  return Finish(builder, fb::CreateIdentifyResponse(builder, response.cluster.value(), response.store.value(),
                                                    response.incarnation.value(), response.initialised, address,
                                                    version, members, response.has_master_keys));
}

template <>
Result<IdentifyResponse> Decode(ByteView bytes) {
  ORRERY_ASSIGN_OR_RETURN(const auto table, Message<fb::IdentifyResponse>::Verify(bytes, "IdentifyResponse"));
  ORRERY_ASSIGN_OR_RETURN(std::vector<Member> members, UnpackMembers(table->members()));
  return IdentifyResponse{.cluster = ClusterId(table->cluster()),
                          .store = StoreId(table->store()),
                          .incarnation = Incarnation(table->incarnation()),
                          .initialised = table->initialised(),
                          .address = UnpackString(table->address()),
                          .version = UnpackString(table->version()),
                          .members = std::move(members),
                          .has_master_keys = table->has_master_keys()};
}

Bytes Encode(const InitialiseRequest& request) {
  FlatBufferBuilder builder(kBuilderBytes);
  const PackedMembers members = PackMembers(builder, request.members);
  return Finish(builder, fb::CreateInitialiseRequest(builder, request.cluster.value(), members));
}

template <>
Result<InitialiseRequest> Decode(ByteView bytes) {
  ORRERY_ASSIGN_OR_RETURN(const auto table, Message<fb::InitialiseRequest>::Verify(bytes, "InitialiseRequest"));
  ORRERY_ASSIGN_OR_RETURN(std::vector<Member> members, UnpackMembers(table->members()));
  return InitialiseRequest{.cluster = ClusterId(table->cluster()), .members = std::move(members)};
}

Bytes Encode(const MembersResponse& response) {
  FlatBufferBuilder builder(kBuilderBytes);
  const PackedMembers members = PackMembers(builder, response.members);
  return Finish(builder,
                fb::CreateMembersResponse(builder, members, response.leader_store.value(), response.term.value(),
                                          response.applied.value(), response.joint, response.cluster_version));
}

template <>
Result<MembersResponse> Decode(ByteView bytes) {
  ORRERY_ASSIGN_OR_RETURN(const auto table, Message<fb::MembersResponse>::Verify(bytes, "MembersResponse"));
  ORRERY_ASSIGN_OR_RETURN(std::vector<Member> members, UnpackMembers(table->members()));
  return MembersResponse{.members = std::move(members),
                         .leader_store = StoreId(table->leader_store()),
                         .term = Term(table->term()),
                         .applied = LogIndex(table->applied()),
                         .joint = table->joint(),
                         .cluster_version = table->cluster_version()};
}

Bytes Encode(const ChangeMembersRequest& request) {
  FlatBufferBuilder builder(kBuilderBytes);
  const PackedMembers add = PackMembers(builder, request.add);
  std::vector<uint64_t> removed;
  for (const StoreId store : request.remove) removed.push_back(store.value());
  const auto remove = builder.CreateVector(removed);
  return Finish(builder,
                fb::CreateChangeMembersRequest(builder, request.region.value(), add, remove, request.as_of.value()));
}

template <>
Result<ChangeMembersRequest> Decode(ByteView bytes) {
  ORRERY_ASSIGN_OR_RETURN(const auto table, Message<fb::ChangeMembersRequest>::Verify(bytes, "ChangeMembersRequest"));
  ORRERY_ASSIGN_OR_RETURN(std::vector<Member> add, UnpackMembers(table->add()));
  ChangeMembersRequest request{
      .region = RegionId(table->region()), .add = std::move(add), .as_of = LogIndex(table->as_of())};
  if (table->remove() != nullptr) {
    // Not by its own iterator: the verifier lets ids through that are not aligned.
    const uint8_t* const ids = table->remove()->Data();
    for (size_t i = 0; i < table->remove()->size(); ++i) {
      uint64_t store;
      std::memcpy(&store, ids + i * sizeof store, sizeof store);
      request.remove.push_back(StoreId(flatbuffers::EndianScalar(store)));
    }
  }
  return request;
}

Bytes Encode(const TransferLeaderRequest& request) {
  FlatBufferBuilder builder(kBuilderBytes);
  return Finish(builder, fb::CreateTransferLeaderRequest(builder, request.region.value(), request.to_store.value()));
}

template <>
Result<TransferLeaderRequest> Decode(ByteView bytes) {
  ORRERY_ASSIGN_OR_RETURN(const auto table, Message<fb::TransferLeaderRequest>::Verify(bytes, "TransferLeaderRequest"));
  return TransferLeaderRequest{.region = RegionId(table->region()), .to_store = StoreId(table->to_store())};
}

Bytes Encode(const ChecksumRequest& request) {
  FlatBufferBuilder builder(kBuilderBytes);
  return Finish(builder, fb::CreateChecksumRequest(builder, request.region.value()));
}

template <>
Result<ChecksumRequest> Decode(ByteView bytes) {
  ORRERY_ASSIGN_OR_RETURN(const auto table, Message<fb::ChecksumRequest>::Verify(bytes, "ChecksumRequest"));
  return ChecksumRequest{.region = RegionId(table->region())};
}

Bytes Encode(const ChecksumResponse& response) {
  FlatBufferBuilder builder(kBuilderBytes);
  return Finish(builder, fb::CreateChecksumResponse(builder, response.applied.value(), response.checksum,
                                                    response.pairs, response.pairs_checksum));
}

template <>
Result<ChecksumResponse> Decode(ByteView bytes) {
  ORRERY_ASSIGN_OR_RETURN(const auto table, Message<fb::ChecksumResponse>::Verify(bytes, "ChecksumResponse"));
  return ChecksumResponse{.applied = LogIndex(table->applied()),
                          .checksum = table->checksum(),
                          .pairs = table->pairs(),
                          .pairs_checksum = table->pairs_checksum()};
}

Bytes Encode(const StatusResponse& response) {
  FlatBufferBuilder builder(kBuilderBytes);
  const PackedMembers members = PackMembers(builder, response.members);
  std::vector<Offset<fb::Counter>> packed;
  for (const Counter& counter : response.counters) {
    const auto name = builder.CreateString(counter.name);
    packed.push_back(fb::CreateCounter(builder, name, counter.value));
  }
  const auto counters = builder.CreateVector(packed);
  std::vector<Offset<fb::StuckMember>> packed_stuck;
  for (const StuckMember& member : response.stuck) {
    packed_stuck.push_back(fb::CreateStuckMember(builder, member.store.value(), member.match.value(), member.idle_ms));
  }
  const auto stuck = builder.CreateVector(packed_stuck);
  return Finish(builder, fb::CreateStatusResponse(
                             builder, response.store.value(), response.incarnation.value(), response.cluster.value(),
                             response.region.value(), static_cast<uint8_t>(response.role), response.term.value(),
                             response.leader_store.value(), response.commit.value(), response.applied.value(),
                             response.persisted.value(), response.first_index.value(), response.last_index.value(),
                             members, counters, stuck));
}

template <>
Result<StatusResponse> Decode(ByteView bytes) {
  ORRERY_ASSIGN_OR_RETURN(const auto table, Message<fb::StatusResponse>::Verify(bytes, "StatusResponse"));
  ORRERY_ASSIGN_OR_RETURN(std::vector<Member> members, UnpackMembers(table->members()));
  if (table->role() > static_cast<uint8_t>(PeerRole::kLearner)) {
    return Status(StatusCode::kCorruption, "StatusResponse role " + std::to_string(table->role()) + " is not known");
  }
  StatusResponse response{.store = StoreId(table->store()),
                          .incarnation = Incarnation(table->incarnation()),
                          .cluster = ClusterId(table->cluster()),
                          .region = RegionId(table->region()),
                          .role = static_cast<PeerRole>(table->role()),
                          .term = Term(table->term()),
                          .leader_store = StoreId(table->leader_store()),
                          .commit = LogIndex(table->commit()),
                          .applied = LogIndex(table->applied()),
                          .persisted = LogIndex(table->persisted()),
                          .first_index = LogIndex(table->first_index()),
                          .last_index = LogIndex(table->last_index()),
                          .members = std::move(members)};
  if (table->counters() != nullptr) {
    for (const fb::Counter* counter : *table->counters()) {
      response.counters.push_back(Counter{.name = UnpackString(counter->name()), .value = counter->value()});
    }
  }
  if (table->stuck() != nullptr) {
    for (const fb::StuckMember* member : *table->stuck()) {
      response.stuck.push_back(StuckMember{
          .store = StoreId(member->store()), .match = LogIndex(member->match()), .idle_ms = member->idle_ms()});
    }
  }
  return response;
}

}  // namespace orrery
