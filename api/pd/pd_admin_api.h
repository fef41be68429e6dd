#pragma once

#include <map>
#include <string>
#include <vector>

#include "api/methods.h"
#include "api/pd/pd_api.h"
#include "api/timestamp.h"

/// What people ask the placement driver: plain structs and their codec, as in api/pd/pd_api.h.
namespace orrery {

/// An operator, under way or ended.
struct OperatorOverview {
  uint64_t id = 0;
  RegionId region;
  std::string reason;  ///< "moves from store 1 to store 4: balance of space".
  std::string steps;
  std::string state;  ///< An OperatorProgressName, for display: decide on progress().
  std::string words;  ///< The present step, or why it did not finish.
  seconds age{0};     ///< Since it began.
  seconds took{0};    ///< From begin to end; until now for one under way.

  OperatorProgress progress() const { return ParseOperatorProgress(state); }
  friend bool operator==(const OperatorOverview&, const OperatorOverview&) = default;
};
/// The latest at the end.
struct OperatorList {
  std::vector<OperatorOverview> operators;
  friend bool operator==(const OperatorList&, const OperatorList&) = default;
};

struct Sentences {
  std::vector<std::string> sentences;
  friend bool operator==(const Sentences&, const Sentences&) = default;
};

struct StoreDetail {
  StoreId store;
  std::string address;
  std::string state;  ///< As StoreOverview's.
  std::map<std::string, std::string> labels;
  seconds silent{0};                 ///< How long nothing was heard of it.
  uint64_t replicas = 0;             ///< Those that the regions name.
  uint64_t moving = 0;               ///< Those of them whose regions have an operator.
  std::vector<std::string> blocked;  ///< Of a draining store: why the first of the others does not move.

  StoreCondition condition() const { return ParseStoreCondition(state); }
  friend bool operator==(const StoreDetail&, const StoreDetail&) = default;
};

/// Begins the name of the hold of `backup follow`. The hold's safe point is a moment that its location can restore.
inline constexpr char kFollowerHoldPrefix[] = "follow-";

struct ServiceOverview {
  std::string service;
  Timestamp safe_point;
  uint64_t expires_ms = 0;  ///< Milliseconds since 1970; ServiceSafePoint::kNever.
  friend bool operator==(const ServiceOverview&, const ServiceOverview&) = default;
};
struct GcOverview {
  uint64_t now_ms = 0;   ///< By the placement driver's timestamps.
  Timestamp safe_point;  ///< Older versions may be gone.
  std::vector<ServiceOverview> services;
  friend bool operator==(const GcOverview&, const GcOverview&) = default;
};
/// A service needs all versions from `safe_point` on for so long; zero: it needs nothing any more.
struct ServiceOrder {
  std::string service;
  Timestamp safe_point;
  uint64_t lifetime_ms = 0;
  friend bool operator==(const ServiceOrder&, const ServiceOrder&) = default;
};

struct KeyspaceOverview {
  std::string name;
  uint32_t id = 0;
  friend bool operator==(const KeyspaceOverview&, const KeyspaceOverview&) = default;
};
struct KeyspaceList {
  std::vector<KeyspaceOverview> keyspaces;  ///< By number.
  friend bool operator==(const KeyspaceList&, const KeyspaceList&) = default;
};
/// A deletion that is recorded, but not finished. Its keyspace is still listed.
struct KeyspaceDeletion {
  KeyspaceOverview keyspace;
  uint64_t steps = 0;      ///< The number of requests with which PD's present leader has advanced it.
  uint8_t is_stalled = 0;  ///< It has not advanced for several seconds.
};
struct KeyspaceDeletions {
  std::vector<KeyspaceDeletion> deletions;  ///< By number.

  /// Null if that keyspace is not being deleted.
  const KeyspaceDeletion* Find(uint32_t id) const;
};

Bytes EncodePd(const OperatorList& message);
Bytes EncodePd(const Sentences& message);
Bytes EncodePd(const StoreDetail& message);
Bytes EncodePd(const GcOverview& message);
Bytes EncodePd(const ServiceOrder& message);
Bytes EncodePd(const KeyspaceOverview& message);
Bytes EncodePd(const KeyspaceList& message);
Bytes EncodePd(const KeyspaceDeletions& message);

template <>
Result<OperatorList> DecodePd(ByteView bytes);
template <>
Result<Sentences> DecodePd(ByteView bytes);
template <>
Result<StoreDetail> DecodePd(ByteView bytes);
template <>
Result<GcOverview> DecodePd(ByteView bytes);
template <>
Result<ServiceOrder> DecodePd(ByteView bytes);
template <>
Result<KeyspaceOverview> DecodePd(ByteView bytes);
template <>
Result<KeyspaceList> DecodePd(ByteView bytes);
template <>
Result<KeyspaceDeletions> DecodePd(ByteView bytes);

}  // namespace orrery
