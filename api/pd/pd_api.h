#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/methods.h"
#include "api/pd/pd_instruction.h"
#include "api/pd/pd_reports.h"
#include "api/pd/pd_states.h"
#include "api/store_address.h"
#include "runtime/base/bytes.h"

namespace orrery {

/// What stores, clients and operators ask the placement driver: plain structs and their codec. Every member answers;
/// those who do not lead with kNotLeader and a hint (ErrorDetail). Format version 1; decoders refuse malformed input
/// with kCorruption naming the message.

/// Asks for `count` timestamps, or ids, in a row.
struct TakeRequest {
  uint32_t count = 1;
};

/// What a store learns from its heartbeat.
struct StoreOrders {
  std::vector<Region> found;  ///< Create replicas of these: the store is among their founders.
  std::vector<StoreAddress> stores;
  uint64_t clock_ms = 0;  ///< By the placement driver's timestamps, milliseconds since 1970.
  Term term;              ///< Of who answers. Another leader has not heard of any region yet: report all of them.
  std::vector<RegionId> wanted;  ///< Regions that the store leads and that something is to be done with: report them.
  std::vector<StoreId> drivers;  ///< Whose processes hold the placement driver.
  friend bool operator==(const StoreOrders&, const StoreOrders&) = default;
};

/// What somebody asks of one region: see pd/requests.h.
struct RegionWish {
  /// Travels on the wire: never renumber.
  enum class Kind : uint8_t {
    kSplit = 1,     ///< At `keys`; without keys in halves.
    kTransfer = 2,  ///< The replica on `to` leads.
    kMove = 3,      ///< The replica on `from` moves to `to`.
    kScatter = 4,   ///< A replica, or else the leadership, moves to where there are fewer.
    kMerge = 5,     ///< The next step towards merging it into its right neighbour.
  };
  Kind kind = Kind::kSplit;
  RegionId region;
  StoreId from;
  StoreId to;
  std::vector<Bytes> keys;
  friend bool operator==(const RegionWish&, const RegionWish&) = default;
};

/// A store as operators see it.
struct StoreOverview {
  StoreId store;
  std::string address;
  std::string state;  ///< A StoreConditionName, for display: decide on condition().
  uint32_t replicas = 0;
  uint32_t leaders = 0;
  uint64_t capacity_bytes = 0;
  uint64_t free_bytes = 0;

  StoreCondition condition() const { return ParseStoreCondition(state); }
  friend bool operator==(const StoreOverview&, const StoreOverview&) = default;
};

/// A region, its leader, and what is being done about it.
struct RegionOverview {
  Region region;
  StoreId leader;
  uint64_t size_bytes = 0;
  std::string doing;  ///< The operator under way, in words; empty: none.
  friend bool operator==(const RegionOverview&, const RegionOverview&) = default;
};

struct PdOverview {
  uint32_t replicas = 0;
  std::vector<StoreOverview> stores;
  std::vector<RegionOverview> regions;  ///< By key.
  friend bool operator==(const PdOverview&, const PdOverview&) = default;
};

Bytes EncodePd(const Registration& message);
Bytes EncodePd(const StoreReport& message);
Bytes EncodePd(const RegionReport& message);
Bytes EncodePd(const std::optional<Instruction>& message);
Bytes EncodePd(const TakeRequest& message);
Bytes EncodePd(const StoreOrders& message);
Bytes EncodePd(const PdOverview& message);
Bytes EncodePd(const RegionWish& message);
Bytes EncodePd(uint64_t number);

/// DecodePd<Registration>(bytes) and so on, for everything above.
template <class Message>
Result<Message> DecodePd(ByteView bytes);

template <>
Result<Registration> DecodePd(ByteView bytes);
template <>
Result<StoreReport> DecodePd(ByteView bytes);
template <>
Result<RegionReport> DecodePd(ByteView bytes);
template <>
Result<std::optional<Instruction>> DecodePd(ByteView bytes);
template <>
Result<TakeRequest> DecodePd(ByteView bytes);
template <>
Result<StoreOrders> DecodePd(ByteView bytes);
template <>
Result<PdOverview> DecodePd(ByteView bytes);
template <>
Result<RegionWish> DecodePd(ByteView bytes);
template <>
Result<uint64_t> DecodePd(ByteView bytes);

}  // namespace orrery
