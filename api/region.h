#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"

/// What everybody means by a region: stores, the placement driver and clients. Plain values.
namespace orrery {

/// The placement driver's own Raft group: it holds no keys.
inline constexpr RegionId kPdRegion{1};
/// The regions that a cluster is founded with: all raw and all transactional data.
inline constexpr RegionId kFirstRawRegion{2};
inline constexpr RegionId kFirstTransactionalRegion{3};
/// The placement driver gives out ids from here on.
inline constexpr uint64_t kFirstFreeId = 1000;
/// A region with more bytes is split in halves, unless `placement.split_bytes` is set.
inline constexpr uint64_t kDefaultSplitBytes = uint64_t{512} << 20;

/// Says which state of a region is meant. Both numbers only grow.
struct RegionEpoch {
  /// Grows with each split and merge, that is, whenever the range changes.
  uint64_t version = 0;
  /// Grows with each change of the members.
  uint64_t conf_version = 0;

  friend bool operator==(const RegionEpoch&, const RegionEpoch&) = default;
};

/// One member of a region. The address of its store is the placement driver's business.
struct RegionMember {
  PeerId peer;
  StoreLife life;
  /// True if it has the data and does not vote.
  bool learner = false;

  friend bool operator==(const RegionMember&, const RegionMember&) = default;
};

/// A contiguous part of the key space that one Raft group replicates. Keys are encoded (api/keys/keys.h) and compare as
/// bytes.
struct Region {
  RegionId id;
  RegionEpoch epoch;
  Bytes begin;  ///< The first key.
  Bytes end;    ///< The first key behind it; empty: there is no end.
  /// By peer. While the members change jointly, those that come and those that go.
  std::vector<RegionMember> members;

  friend bool operator==(const Region&, const Region&) = default;

  bool Contains(ByteView key) const;
  /// Whether all keys in [first, behind) are in it; an empty `behind` is "no end".
  bool Covers(ByteView first, ByteView behind) const;
  /// nullptr if no member lives on `store`.
  const RegionMember* MemberOn(StoreId store) const;
};

/// The placement driver's group as it begins. Its range is empty.
Region PdRegion();

/// Whether [a_begin, a_end) and [b_begin, b_end) have a key in common. Empty ends are "no end".
bool RangesOverlap(ByteView a_begin, ByteView a_end, ByteView b_begin, ByteView b_end);

/// "region 7 [6d, 7a) epoch 3.1", keys in hex; for logs and errors.
std::string ToString(const Region& region);

void EncodeRegion(const Region& region, Encoder& encoder);
/// Ask the decoder whether it was whole.
Region DecodeRegion(Decoder& decoder);

/// Whether the region has keys of transactional data.
bool HoldsTransactions(const Region& region);

/// Whether `other` shows that `region` was merged away. A region keeps its last key for as long as it exists.
bool Supersedes(const Region& other, const Region& region);
/// Whether both have the same stores, in the same incarnations, as voters, and neither has a learner.
bool HaveSameVoters(const Region& a, const Region& b);
/// Whether two regions that meet at `border` may become one. Raw and transactional data stay apart.
bool MayMergeAt(ByteView border);

}  // namespace orrery
