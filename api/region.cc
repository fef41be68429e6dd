#include "api/region.h"

#include <algorithm>

#include "api/keys/keys.h"
#include "runtime/base/hex.h"

namespace orrery {
namespace {

/// Whether `key` is before the end of a range whose empty end is "no end".
bool IsBefore(ByteView key, ByteView end) {
  return end.empty() || key < end;
}

}  // namespace

bool Region::Contains(ByteView key) const {
  return key >= begin && IsBefore(key, end);
}

bool Region::Covers(ByteView first, ByteView behind) const {
  if (first < begin) return false;
  if (end.empty()) return true;
  return !behind.empty() && behind <= end;
}

const RegionMember* Region::MemberOn(StoreId store) const {
  const auto found = std::find_if(members.begin(), members.end(),
                                  [store](const RegionMember& member) { return member.life.store == store; });
  return found == members.end() ? nullptr : &*found;
}

Region PdRegion() {
  return Region{.id = kPdRegion, .epoch = {.version = 1, .conf_version = 1}, .begin = "p", .end = "p", .members = {}};
}

bool RangesOverlap(ByteView a_begin, ByteView a_end, ByteView b_begin, ByteView b_end) {
  const bool both_hold_keys = IsBefore(a_begin, a_end) && IsBefore(b_begin, b_end);
  return both_hold_keys && IsBefore(a_begin, b_end) && IsBefore(b_begin, a_end);
}

std::string ToString(const Region& region) {
  return "region " + ToString(region.id) + " [" + Hex(region.begin) + ", " + Hex(region.end) + ") epoch " +
         std::to_string(region.epoch.version) + "." + std::to_string(region.epoch.conf_version);
}

void EncodeRegion(const Region& region, Encoder& encoder) {
  encoder.Varint(region.id.value()).Varint(region.epoch.version).Varint(region.epoch.conf_version);
  encoder.LengthPrefixed(region.begin).LengthPrefixed(region.end).Varint(region.members.size());
  for (const RegionMember& member : region.members) {
    encoder.Varint(member.peer.value()).Varint(member.life.store.value()).Fixed64(member.life.incarnation.value());
    encoder.Fixed8(member.learner ? 1 : 0);
  }
}

Region DecodeRegion(Decoder& decoder) {
  Region region;
  region.id = RegionId(decoder.Varint());
  region.epoch.version = decoder.Varint();
  region.epoch.conf_version = decoder.Varint();
  region.begin = Bytes(decoder.LengthPrefixed());
  region.end = Bytes(decoder.LengthPrefixed());
  const uint64_t count = decoder.Varint();
  for (uint64_t i = 0; i < count && decoder.ok(); ++i) {
    RegionMember member;
    member.peer = PeerId(decoder.Varint());
    member.life.store = StoreId(decoder.Varint());
    member.life.incarnation = Incarnation(decoder.Fixed64());
    member.learner = decoder.Fixed8() != 0;
    region.members.push_back(member);
  }
  return region;
}

bool HoldsTransactions(const Region& region) {
  const Bytes first = RowKey(KeyMode::kTransactional, Keyspace(), "");
  return region.end.empty() || region.end > first;
}

bool Supersedes(const Region& other, const Region& region) {
  if (other.id == region.id || other.epoch.version <= region.epoch.version || region.end.empty()) return false;
  return other.begin < region.end && (other.end.empty() || other.end >= region.end);
}

bool HaveSameVoters(const Region& a, const Region& b) {
  return a.members.size() == b.members.size() && std::ranges::all_of(a.members, [&b](const RegionMember& member) {
           const RegionMember* other = b.MemberOn(member.life.store);
           return other != nullptr && other->life == member.life && !other->learner && !member.learner;
         });
}

bool MayMergeAt(ByteView border) {
  const Result<RowKeyParts> parts = ParseRowKey(border);
  return parts.ok() && parts->rest.empty();
}

}  // namespace orrery
