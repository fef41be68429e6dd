#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "api/methods.h"
#include "api/region.h"
#include "api/store_address.h"
#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"

namespace orrery {

/// The client-facing services of a store as plain structs, and their codec. A service is a method number,
/// a request and a response; both travel as FlatBuffers (api/kv.fbs) inside runtime/rpc frames.
/// Decoders refuse malformed input with kCorruption naming the message; they never crash.

/// "Write", "Scan", ... or "method 99".
std::string KvMethodName(uint16_t method);

/// The region that a cluster begins with. It holds all keys until it is split.
constexpr RegionId kFirstRegion = kFirstRawRegion;

/// A region as one store knows it.
struct KnownRegion {
  Region region;
  StoreId leader;  ///< Invalid if unknown.
  std::string leader_address;
  bool operator==(const KnownRegion&) const = default;
};

/// Which regions hold the row keys of [begin, end)? An empty `end` is "no end".
struct RegionsRequest {
  Bytes begin;
  Bytes end;
};

struct RegionsResponse {
  std::vector<KnownRegion> regions;  ///< By key. There may be gaps: other stores hold those.
  std::vector<StoreAddress> stores;  ///< Those that hold the regions, as far as their addresses are known.
  /// The newest time of the placement driver that the store knows: milliseconds since 1970, 0: none. Sessions are
  /// opened by it where the placement driver is silent.
  uint64_t clock_ms = 0;
};

/// Splits a region before each of these keys. New regions get the ids; the region keeps what is behind the last key.
struct SplitPoint {
  Bytes row_key;
  RegionId id;
  bool operator==(const SplitPoint&) const = default;
};
struct SplitRequest {
  RegionId region;
  std::vector<SplitPoint> points;
};

enum class MemberRole : uint8_t { kNone = 0, kVoter = 1, kLearner = 2, kIncoming = 3, kOutgoing = 4 };
std::string_view MemberRoleName(MemberRole role);

struct Member {
  StoreId store;
  Incarnation incarnation;
  PeerId peer;
  MemberRole role = MemberRole::kNone;
  std::string address;
  bool operator==(const Member&) const = default;
};

/// Payload of an error response, where there is something to tell.
struct ErrorDetail {
  StoreId leader_store;  ///< Invalid if unknown.
  std::string leader_address;
  Term term;
  /// With kEpochNotMatch: the regions that hold the keys now, as far as the store knows.
  std::vector<KnownRegion> regions;
};

struct IdentifyResponse {
  ClusterId cluster;
  StoreId store;
  Incarnation incarnation;
  bool initialised = false;
  std::string address;
  std::string version;
  std::vector<Member> members;
  bool has_master_keys = false;  ///< It was started with keys for encryption at rest. Stores say so from 0.4.0 on.
};

struct InitialiseRequest {
  ClusterId cluster;
  std::vector<Member> members;
};

struct MembersResponse {
  std::vector<Member> members;
  StoreId leader_store;
  Term term;
  LogIndex applied;
  bool joint = false;
  /// From the placement driver's group, the cluster's; from any other, the one that its leader is prepared for.
  uint32_t cluster_version = 1;
};

/// Adds stores (store, incarnation and address set; peer is allotted) and removes stores, in one change. Refused with
/// kConflict if the membership has changed since `as_of`, MembersResponse::applied of whoever asks: a copy of the
/// request that arrives late must not undo what was done since.
struct ChangeMembersRequest {
  RegionId region;
  std::vector<Member> add;
  std::vector<StoreId> remove;
  LogIndex as_of;
};

struct TransferLeaderRequest {
  RegionId region;
  StoreId to_store;
};

struct ChecksumRequest {
  RegionId region;
};

/// A hash over the replicated state (data, sessions, membership) as of `applied`.
struct ChecksumResponse {
  LogIndex applied;
  uint64_t checksum = 0;
  uint64_t pairs = 0;
  uint64_t pairs_checksum = 0;  ///< Over the data alone; 0 from a store that does not tell.
};

enum class PeerRole : uint8_t {
  kNone = 0,
  kFollower = 1,
  kPreCandidate = 2,
  kCandidate = 3,
  kLeader = 4,
  kLearner = 5
};
std::string_view PeerRoleName(PeerRole role);

struct Counter {
  std::string name;
  uint64_t value = 0;
};

/// A member that lacks committed entries and has taken none for a while, as its leader sees it.
struct StuckMember {
  StoreId store;
  LogIndex match;  ///< It holds the leader's log up to here.
  uint64_t idle_ms = 0;
};

struct StatusResponse {
  StoreId store;
  Incarnation incarnation;
  ClusterId cluster;
  RegionId region;
  PeerRole role = PeerRole::kNone;
  Term term;
  StoreId leader_store;
  LogIndex commit;
  LogIndex applied;
  LogIndex persisted;
  LogIndex first_index;
  LogIndex last_index;
  std::vector<Member> members;
  std::vector<Counter> counters;
  std::vector<StuckMember> stuck;  ///< From a leader.
};

Bytes Encode(const RegionsRequest& request);
Bytes Encode(const RegionsResponse& response);
Bytes Encode(const SplitRequest& request);
Bytes Encode(const ErrorDetail& detail);
Bytes Encode(const IdentifyResponse& response);
Bytes Encode(const InitialiseRequest& request);
Bytes Encode(const MembersResponse& response);
Bytes Encode(const ChangeMembersRequest& request);
Bytes Encode(const TransferLeaderRequest& request);
Bytes Encode(const ChecksumRequest& request);
Bytes Encode(const ChecksumResponse& response);
Bytes Encode(const StatusResponse& response);

/// Decode<RegionsRequest>(bytes) and so on, for every struct above that has an Encode.
template <class Message>
Result<Message> Decode(ByteView bytes);

template <>
Result<RegionsRequest> Decode(ByteView bytes);
template <>
Result<RegionsResponse> Decode(ByteView bytes);
template <>
Result<SplitRequest> Decode(ByteView bytes);
template <>
Result<ErrorDetail> Decode(ByteView bytes);
template <>
Result<IdentifyResponse> Decode(ByteView bytes);
template <>
Result<InitialiseRequest> Decode(ByteView bytes);
template <>
Result<MembersResponse> Decode(ByteView bytes);
template <>
Result<ChangeMembersRequest> Decode(ByteView bytes);
template <>
Result<TransferLeaderRequest> Decode(ByteView bytes);
template <>
Result<ChecksumRequest> Decode(ByteView bytes);
template <>
Result<ChecksumResponse> Decode(ByteView bytes);
template <>
Result<StatusResponse> Decode(ByteView bytes);

}  // namespace orrery
